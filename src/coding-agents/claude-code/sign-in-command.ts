/**
 * The shell script that sends a sign-in's hook events to the server, with `curl`. Claude Code's own
 * HTTP hooks cannot do this: they refuse private addresses, and a sign-in requires one.
 */
import { shellWord } from '#command-line/program/shell-word.js';
import type { RemoteHook } from '../parts/sign-in.js';

/** The file, in Claude Code's folder, in which it saves the settings that it fetched. */
export const SAVED_SETTINGS = 'remote-settings.json';
/**
 * The setting that holds the hook's secret. The script reads it from the saved settings, because
 * Claude Code shows the text of a failed script to the model.
 */
export const SECRET_KEY = 'halosHookSecret';

const CONNECT_SECONDS = 10;
/** The exit codes with which `curl` rejects a certificate, before it has sent anything. */
const UNTRUSTED = '60|77';

/**
 * Returns the script. It prints the server's decision, or else fails.
 *
 * - The user's environment must not change it. So it resets inherited options, functions and
 *   variables, puts the system's folders first in `PATH`, and ignores `~/.curlrc` with `-q`.
 * - The secret travels on a file descriptor, so that `ps` does not show it. The `curl` of Windows
 *   cannot open one.
 * - `--ssl-no-revoke` lets Windows accept a CA that publishes no revocations, and the empty
 *   `expect` header saves a round trip before a large event.
 * - Claude Code trusts the system's CAs and those of `NODE_EXTRA_CA_CERTS`, so both are tried.
 * - Claude Code runs the tool after any output that is no decision, such as a proxy's page. So the
 *   script checks both the body and the status, which `-w` appends to it.
 */
export function hookScript({
  url,
  entrypointHeader,
}: Pick<RemoteHook, 'url' | 'entrypointHeader'>): string {
  return `# Halos: sends each tool call to your organization's server for a decision.
set +aeux
unset -f cat curl printf sed
unset event secret header decision
PATH=/usr/bin:/bin:$PATH
event=$(cat)
saved=\${CLAUDE_CONFIG_DIR:-$HOME/.claude}/${SAVED_SETTINGS}
secret=$(sed -n 's/.*"${SECRET_KEY}": *"\\([a-z0-9_]*\\)".*/\\1/p' "$saved")
header=@/dev/fd/3
[ "$OS" != Windows_NT ] || header="authorization: Bearer $secret"
send() {
  printf %s "$event" | curl -q -fsS -w '%{http_code}' --ssl-no-revoke \\
    --connect-timeout ${CONNECT_SECONDS} -H "$header" -H expect: \\
    -H "${entrypointHeader}: $CLAUDE_CODE_ENTRYPOINT" -H 'content-type: application/json' \\
    --data-binary @- "$@" ${shellWord(url)} 3<<END
authorization: Bearer $secret
END
}
decision=$(send) || case $? in
  ${UNTRUSTED}) [ "$NODE_EXTRA_CA_CERTS" ] && decision=$(send --cacert "$NODE_EXTRA_CA_CERTS") ;;
  *) false ;;
esac && case $decision in
  '{}200' | '{"hookSpecificOutput":'*'}}'*200) printf %s "\${decision%200}"; exit ;;
  *) echo 'The response did not come from Halos.' >&2 ;;
esac
echo 'Halos gave no decision. Try again, or tell your Halos administrator.' >&2
exit 1`;
}
