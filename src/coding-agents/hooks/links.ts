/** The console pages that a stopped call refers its user to. */

/** Lists the user's calls that wait for approval, and who can approve them. */
export const WAITING_PATH = '/console/waiting';

export function confirmationAdvice(link: string): string {
  return `The user can open ${link} within ten minutes to allow this exact call once.`;
}
