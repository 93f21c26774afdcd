/** The schemas of audit archives, and of what holds up retention. */

import { array, enums, optional } from 'superstruct';
import { BY_KEY, paging } from '#http/routes/paging.js';
import { count, fields, name, opaque, time, word } from '#http/schema/schema.js';

const TEXT_MAX = 4_096;

export const archive = fields({
  file: name('The file name in the archive directory.'),
  from: count('The sequence number of its first record.'),
  to: count('The sequence number of its last record.'),
  lastAt: time('When its last record was chained.'),
  bytes: count('The size of the file.'),
  sha256: name('The SHA-256 of the file.'),
  state: enums(['copied', 'archived', 'deleted']),
  absence: optional(
    word(['missing', 'moved'], 'Set if an `archived` file is not in the directory.'),
  ),
});

export const obstacle = fields({
  detail: opaque(TEXT_MAX, 'Why records that are due are not archived or deleted.'),
  nextStep: opaque(TEXT_MAX, 'How to resolve it.'),
});

export const movedArchives = fields({ files: array(archive.schema.file) });

export const pages = paging('Archives', BY_KEY);

export const archiveList = fields({
  items: array(archive),
  ...pages.next,
  obstacle: optional(obstacle),
});
