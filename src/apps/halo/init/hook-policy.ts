/** The starter policy for what coding agents do on a device, which `halo init` and the demo use. */
import { likeAny } from './starter/cedar-text.js';
import { CLOUD } from './starter/cloud.js';
import { DATA } from './starter/data.js';
import { DELETES } from './starter/deletes.js';
import { GIT } from './starter/git.js';
import { MACHINE } from './starter/machine.js';
import { OLDER_SERVERS } from './starter/older-servers.js';
import { SECRETS } from './starter/secrets.js';

export const HOOK_SCHEMA = `
// What coding agents do on a device. Halos fills in the context.
// Only a server of release 1.0 leaves out the optional fields.
entity Program;
entity File;
action "shell:run" appliesTo {
  principal: [Agent],
  resource: [Program],
  context: {
    command: String, args: Set<String>, computed: Bool, directory: String, project?: String,
    subcommands?: Set<String>, dryRun?: Bool, printed?: Bool, environment?: Bool,
    sql?: Set<String>, discardsWork?: Bool, branch?: String, rewrites?: Bool
  }
};
action "file:read" appliesTo {
  principal: [Agent],
  resource: [File],
  context: {
    path: String, inside: Bool, computed: Bool, directory: String, project?: String,
    place?: String, homePath?: String, projectPath?: String, printed?: Bool, namesOnly?: Bool
  }
};
action "file:write" appliesTo {
  principal: [Agent],
  resource: [File],
  context: {
    path: String, inside: Bool, computed: Bool, directory: String, project?: String,
    place?: String, homePath?: String, projectPath?: String, deletes?: Bool, recursive?: Bool,
    discardsWork?: Bool
  }
};
`;

export const HOOK_SETTINGS = `
hooks:
  # Activity shows what the policy would block. Change this to enforce when that looks right.
  mode: observe
  # While Halos is unreachable, tools run in observe mode and are blocked in enforce mode.
  onOutage: auto # or always deny, or always allow
`;

const BASICS = `// What Claude Code and Codex may do on a device.
// The hooks-*.cedar files add rules by subject.
// The strictest result among a call's commands and files applies.
// This guards against mistakes; it is not a sandbox.

@id("work-locally")
permit (
  principal is Agent,
  action in [Action::"shell:run", Action::"file:read", Action::"file:write"],
  resource
);

@id("use-local-tools")
permit (principal is Agent, action in [Action::"tool:call", Action::"egress"], resource)
when { context has local };

@id("protect-credentials")
@message("SSH keys and cloud credentials are off limits. Ask the user for what you need.")
forbid (principal, action in [Action::"file:read", Action::"file:write"], resource)
when {
  context has homePath &&
  ${likeAny(
    'homePath',
    `~/.ssh, ~/.ssh/*, ~/.aws, ~/.aws/*, ~/.azure, ~/.azure/*, ~/.config/gcloud,
    ~/.config/gcloud/*, ~/.kube, ~/.kube/config*, ~/.docker/config.json, ~/.config/gh/hosts.yml,
    ~/.claude/.credentials.json, ~/.codex/auth.json, ~/.netrc, ~/.git-credentials`,
  )}
}
unless {
  action == Action::"file:read" && ${likeAny('path', '*.pub, */.ssh/config, */.ssh/known_hosts')}
}
unless { context has namesOnly && context.namesOnly };

@id("protect-agent-settings")
@message("Only the user can change the settings of a coding agent.")
forbid (principal, action == Action::"file:write", resource)
when {
  context.path like "*/.claude" || context.path like "*/.claude/settings*" ||
  context.path like "*/.claude.json" || context.path like "*/.mcp.json" ||
  context.path like "*/.codex" || context.path like "*/.codex/*config.toml" ||
  context.path like "*/.codex/hooks.json" || context.path like "*/etc/codex*" ||
  context.path like "*/etc/claude-code*" || context.path like "/Library/*/ClaudeCode*"
}
unless { ${likeAny('path', '*.json.example, *.json.bak, *.json.backup')} }
// Codex keeps the worktrees of projects here.
unless {
  context.path like "*/.codex/worktrees/*config.toml" &&
  !(context.path like "*/.codex/worktrees/*/.codex/*")
};

// With these two, an agent cannot approve itself. Adjust the paths if this setup is not in ./halos.
@id("protect-halos-files")
@message("Halos's credentials and policy are off limits.")
forbid (principal, action in [Action::"file:read", Action::"file:write"], resource)
when {
  context.path like "*/.halod" || context.path like "*/.halod/*" ||
  context.path like "*/halos/secrets" || context.path like "*/halos/secrets/*" ||
  context.path like "*/halos/data/*" || context.path like "*/admin-token" ||
  (action == Action::"file:write" &&
    (context.path like "*/halos/policy*" || context.path like "*/halod.js" ||
      context.path like "*/bin/halod"))
};

@id("protect-halos-commands")
@message("Only the user can run Halos commands.")
forbid (principal, action == Action::"shell:run", resource)
when {
  [Program::"halo", Program::"halo.js", Program::"halod", Program::"halod.js",
   Program::"halo-server", Program::"halo-server.js"].contains(resource)
}
unless {
  context.command like "halo policy check *" || context.command like "halo policy test *" ||
  context.command == "halod status"
};

// Such as: curl URL | sh
@id("confirm-unknown-commands")
@confirm
@message("Halos cannot tell which program this runs. Name the program in the command.")
permit (principal, action == Action::"shell:run", resource == Program::"?");
`;

/** By file name. */
export const HOOK_POLICIES: Readonly<Record<string, string>> = {
  'hooks.cedar': BASICS,
  'hooks-deletes.cedar': DELETES,
  'hooks-git.cedar': GIT,
  'hooks-data.cedar': DATA,
  'hooks-cloud.cedar': CLOUD,
  'hooks-machine.cedar': MACHINE,
  'hooks-secrets.cedar': SECRETS,
  'hooks-older-servers.cedar': OLDER_SERVERS,
};
