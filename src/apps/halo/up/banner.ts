/** The banner that `halo up` prints once it is ready. */
import type { GatewayConfig } from '#apps/gateway/config/config.js';
import { agentsCalling } from '#coding-agents/registry/product.js';
import { findSetupDirectory, type LocalServer } from '#command-line/api/local-server.js';
import { printable } from '#command-line/program/console.js';
import { shellWord } from '#command-line/program/shell-word.js';
import type { UpOptions } from './options.js';

interface Facts {
  readonly up: UpOptions;
  readonly config: GatewayConfig;
  readonly ready: LocalServer;
  /** A single-use sign-in link. */
  readonly link: string | undefined;
}

export function bannerText(facts: Facts): string {
  const { up, config, ready } = facts;
  const where = findSetupDirectory() === up.directory ? 'this directory' : up.directory;
  const clients = new Set(config.providers.flatMap(({ dialect }) => agentsCalling(dialect)));
  return `
Halos is ready.

  console:  ${up.server.publicUrl ?? ready.url}/console
  gateway:  ${config.mcp.publicUrl || ready.gatewayUrl}

${signInText(facts)}

To connect a coding agent on this machine, run this in ${where}:

${[...clients].map((client) => `  halod setup ${client}\n`).join('')}
\`halo\` commands work there without options. Stop with Ctrl-C.
`;
}

function signInText({ up, ready, link }: Facts): string {
  const { provider, allowsLinks } = up.server.modules.signIn;
  if (provider !== null) return 'Sign in to the console with single sign-on.';
  if (!allowsLinks || ready.user === undefined) {
    return `Sign in to the console with the admin token in ${ready.adminTokenFile}.`;
  }
  const command = `halo login-link ${printable(shellWord(ready.user))}`;
  if (link === undefined) return `To sign in, open the link that this prints:\n\n  ${command}`;
  return `Sign in with this link within ten minutes. For another, run \`${command}\`.\n\n  ${link}`;
}
