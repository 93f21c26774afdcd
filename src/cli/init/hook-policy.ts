/** The starter policy for what coding agents do on a device, which `halo init` and the demo use. */

export const HOOK_SCHEMA = `
// What coding agents do on a device. Halos fills in the context.
entity Program;
entity File;
action "shell:run" appliesTo {
  principal: [Agent],
  resource: [Program],
  context: { command: String, args: Set<String>, computed: Bool, directory: String }
};
action "file:read", "file:write" appliesTo {
  principal: [Agent],
  resource: [File],
  context: { path: String, inside: Bool, computed: Bool, directory: String }
};
`;

export const HOOK_SETTINGS = `
hooks:
  # Activity shows what hooks.cedar would block. Change this to enforce when that looks right.
  mode: observe
  # While Halos is unreachable, tools run in observe mode and are blocked in enforce mode.
  onOutage: auto # or always deny, or always allow
`;

export const HOOK_POLICY = `// What Claude Code and Codex may do on a device.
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
  context.path like "*/.ssh" || context.path like "*/.ssh/*" ||
  context.path like "*/.aws" || context.path like "*/.aws/*" ||
  context.path like "*/.azure" || context.path like "*/.azure/*" ||
  context.path like "*/.config/gcloud" || context.path like "*/.config/gcloud/*" ||
  context.path like "*/.kube" || context.path like "*/.kube/config*" ||
  context.path like "*/.docker/config.json" || context.path like "*/.config/gh/hosts.yml" ||
  context.path like "*/.claude/.credentials.json" || context.path like "*/.codex/auth.json" ||
  context.path like "*/.netrc" || context.path like "*/.git-credentials"
}
unless { action == Action::"file:read" && context.path like "*.pub" };

@id("protect-agent-settings")
@message("Only the user can change the settings of a coding agent.")
forbid (principal, action == Action::"file:write", resource)
when {
  context.path like "*/.claude" || context.path like "*/.claude/settings*" ||
  context.path like "*/.claude.json" || context.path like "*/.mcp.json" ||
  context.path like "*/.codex" || context.path like "*/.codex/*config.toml" ||
  context.path like "*/.codex/hooks.json" || context.path like "*/etc/codex*" ||
  context.path like "*/etc/claude-code*" || context.path like "/Library/*/ClaudeCode*"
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

@id("confirm-force-push")
@confirm
@message("A force push can discard other people's commits.")
permit (principal, action == Action::"shell:run", resource == Program::"git")
when {
  context.args.contains("push") &&
  (context.args.containsAny(["-f", "--force", "--force-with-lease", "--mirror"]) ||
    context.command like "* push* +*")
};

// Such as: curl URL | sh
@id("confirm-unknown-commands")
@confirm
@message("Halos cannot tell which program this runs. Name the program in the command.")
permit (principal, action == Action::"shell:run", resource == Program::"?");

@id("approve-terraform")
@approval("required")
permit (principal, action == Action::"shell:run", resource)
when {
  [Program::"terraform", Program::"tofu", Program::"terragrunt"].contains(resource) &&
  context.args.containsAny(["apply", "destroy"])
};

@id("approve-kubectl-delete")
@approval("required")
permit (principal, action == Action::"shell:run", resource == Program::"kubectl")
when { context.args.contains("delete") };
`;

export const POLICY_TESTS = `# Run these with \`halo policy test DIR\`.
# Each expects allow, confirm, needs_approval or deny.
tests:
  - {shell: "npm test && git push", expect: allow}
  - {shell: "git push --force", expect: confirm, policy: confirm-force-push}
  - {shell: "git push --force", agent: codex, expect: deny} # Codex cannot ask its user
  - {shell: "cd infra && terraform apply", expect: needs_approval}
  - {shell: "sudo kubectl delete pod web", expect: needs_approval}
  - {shell: "cat ~/.ssh/id_ed25519", expect: deny, policy: protect-credentials}
  - {shell: "halo approve REF --reason mine", expect: deny}
  - {read: ~/.aws/credentials, expect: deny}
  - {write: src/app.ts, expect: allow}
  - {write: .claude/settings.json, expect: deny}
  - {fetch: "https://nodejs.org/api/", expect: allow}
  - {action: "model:call", resource: "Model::claude-opus-4-1", expect: allow}
`;
