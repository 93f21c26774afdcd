/**
 * What the demo prints. A sign-in link fills six lines of a terminal, so a user who can ask for the
 * other roles' links gets only the admin's.
 */
import { YOUR_AGENT } from './agent-traffic.js';
import { SIGN_INS } from './people.js';
import { RUNAWAY_AGENT } from './spending.js';

/** Sign-in links by role. */
type Links = Readonly<Record<string, string>>;

export interface BannerFacts {
  readonly url: string;
  readonly links: Links;
  /** The shell script that points `halo` at the demo. */
  readonly envFile: string;
  /** A command that waits for an approver. */
  readonly hook: string;
  /** Whether the demo reads roles from a terminal. */
  readonly isInteractive: boolean;
}

const ADMIN = 'admin';
const OTHER_ROLES = SIGN_INS.map(({ role }) => role).filter((role) => role !== ADMIN);
const LINK_HELP = `For a new link, press Enter. For another role’s, first type its name:
${OTHER_ROLES.join(', ')}.
`;

export function bannerText({ url, links, envFile, hook, isInteractive }: BannerFacts): string {
  // The admin's link comes last, so that it stays on a screen of 24 lines.
  const roles = isInteractive ? [ADMIN] : [...OTHER_ROLES, ADMIN];
  return `
The Halos demo is running at ${url}/console, with sample data.

${roles.map((role) => linkText(role, links)).join('\n')}
Open a link to sign in. Each works once, within ten minutes. As the admin, find
the agent ${RUNAWAY_AGENT}, which is overspending, and kill it.

To use the CLI, and to call a model as ${YOUR_AGENT}, run this in another terminal:

  source '${envFile}'

This hook for \`terraform apply\` then waits until you decide under Approvals:

  ${hook}

${isInteractive ? LINK_HELP : ''}Stop with Ctrl-C, which deletes the sample data.
`;
}

/** The response to a line that the user has typed: a role's name, or nothing for the admin. */
export function requestedLinkText(typed: string, links: Links): string {
  const role = typed.trim().toLowerCase() || ADMIN;
  return Object.hasOwn(links, role) ? `${linkText(role, links)}\n` : LINK_HELP;
}

function linkText(role: string, links: Links): string {
  const user = SIGN_INS.find((one) => one.role === role)?.user;
  return `  ${role} (${user})\n  ${links[role]}\n`;
}
