import { fileURLToPath } from 'node:url';

const BIN = fileURLToPath(new URL('../../../bin', import.meta.url));

/** The `PATH` of a reader who has followed the installation page for a checkout. */
export const CHECKOUT_PATH = `${BIN}:${process.env['PATH']}`;
