/** Decompresses the body of a route that accepts gzip. */
import { gunzipSync } from 'node:zlib';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';

/**
 * Returns the plain body. It stops as soon as that exceeds `bytesMax`, so a small body cannot cause
 * much work.
 */
export function decodedBody(bytes: Buffer, header: string | undefined, bytesMax: number): Buffer {
  const encoding = header?.trim().toLowerCase() || 'identity';
  if (encoding === 'identity') return bytes;
  if (encoding !== 'gzip' && encoding !== 'x-gzip') {
    const detail = 'The only supported Content-Encoding is gzip.';
    throw new HttpProblem(httpProblems.media_type_unsupported, { detail });
  }
  try {
    return gunzipSync(bytes, { maxOutputLength: bytesMax });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') {
      const detail = `The limit is ${bytesMax} bytes after decompression.`;
      throw new HttpProblem(httpProblems.body_too_large, { detail });
    }
    const detail = 'The body is not valid gzip.';
    throw new HttpProblem(httpProblems.body_invalid_json, { detail });
  }
}
