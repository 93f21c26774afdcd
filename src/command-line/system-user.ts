/** The operating system user who runs a command without a server. */
import { userInfo } from 'node:os';

/** Falls back to the UID if the user has no name, as in many containers. */
export function systemUser(): string {
  try {
    return userInfo().username;
  } catch {
    return `uid ${process.getuid?.() ?? 'unknown'}`;
  }
}
