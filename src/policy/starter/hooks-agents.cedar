// The settings and credentials of Copilot CLI and OpenCode.
// This file needs no other, so you can copy it into any policy.

@id("protect-more-agent-settings")
@message("Only the user can change the settings of a coding agent.")
forbid (principal, action == Action::"file:write", resource)
when {
  context.path like "*/.copilot" || context.path like "*/.copilot/hooks*" ||
  context.path like "*/.copilot/settings.json" || context.path like "*/.copilot/config.json" ||
  context.path like "*/.copilot/mcp-config.json" || context.path like "*/.copilot/providers.json" ||
  context.path like "*/.copilot/permissions-config.json" ||
  context.path like "*/.copilot/halos.*" || context.path like "*/.copilot/installed-plugins*" ||
  context.path like "*/.copilot/extensions*" || context.path like "*/.github/extensions/*" ||
  context.path like "*/.github/hooks/*.json" || context.path like "*/.github/mcp.json" ||
  context.path like "*/.github/copilot/settings*.json" ||
  context.path like "*/etc/github-copilot*" ||
  context.path like "*/.config/opencode" || context.path like "*/.config/opencode/*.json" ||
  context.path like "*/.config/opencode/plugin*" || context.path like "*/.config/opencode/tool*" ||
  context.path like "*/.opencode" || context.path like "*/.opencode/plugin*" ||
  context.path like "*/.opencode/tui.json*" || context.path like "*/.copilot/lsp-config.json" ||
  context.path like "*/.opencode/tool*" || context.path like "*/opencode.json" ||
  context.path like "*/opencode.jsonc" || context.path like "*/etc/opencode*" ||
  context.path like "/Library/Application Support/opencode*"
};

// Without a keychain, Copilot CLI keeps its login in config.json.
// Revision 2
@id("protect-more-agent-credentials")
@message("The logins of coding agents are off limits. Ask the user for what you need.")
forbid (principal, action in [Action::"file:read", Action::"file:write"], resource)
when {
  context.path like "*/.copilot/config.json" || context.path like "*/.copilot/providers.json" ||
  context.path like "*/.copilot/mcp-oauth-config*" || context.path like "*/.copilot/mcp-secrets*" ||
  context.path like "*/.config/github-copilot/apps.json" ||
  context.path like "*/.config/github-copilot/hosts.json" ||
  context.path like "*/opencode/auth.json" || context.path like "*/opencode/mcp-auth.json" ||
  context.path like "*/opencode/opencode.db*" || context.path like "*/opencode/service.json"
};
