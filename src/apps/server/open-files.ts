/** The process's limit on open files, including sockets. */
import { readFileSync } from 'node:fs';

const LINUX_LIMITS = '/proc/self/limits';

/**
 * Returns the limit, or infinity if there is none or it is unknown. Node has already raised it to
 * the maximum.
 */
export function openFilesMax(): number {
  const limit = process.platform === 'linux' ? limitFromProc() : undefined;
  return limit ?? limitFromReport() ?? Number.POSITIVE_INFINITY;
}

function limitFromProc(): number | undefined {
  try {
    const line = /^Max open files +(\d+)/m.exec(readFileSync(LINUX_LIMITS, 'utf8'));
    return line === null ? undefined : Number(line[1]);
  } catch {
    return undefined;
  }
}

/** The report has no limit on Windows. */
function limitFromReport(): number | undefined {
  const { userLimits } = process.report.getReport() as {
    readonly userLimits?: { readonly open_files?: { readonly soft: number | string } };
  };
  const soft = Number(userLimits?.open_files?.soft);
  return Number.isFinite(soft) ? soft : undefined;
}
