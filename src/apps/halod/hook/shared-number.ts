import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { attempt } from '../attempt.js';

/**
 * A number that hooks share through a file, without a lock. It is 0 if the file is missing or
 * damaged. It only saves time and requests, so a failed write, as on a full disk, is ignored.
 */
export class SharedNumber {
  constructor(private readonly file: string) {}

  get value(): number {
    const value = Number(attempt(() => readFileSync(this.file, 'utf8')));
    return Number.isFinite(value) ? value : 0;
  }

  set value(value: number) {
    if (value === 0) attempt(() => rmSync(this.file, { force: true }));
    else attempt(() => writeFileSync(this.file, `${value}`, { mode: 0o600 }));
  }
}
