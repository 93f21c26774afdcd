// Whatever is not permitted is denied, and a forbid overrides every permit.

@id("call-models")
permit (principal, action == Action::"model:call", resource is Model);

@id("use-mcp-servers")
permit (principal, action == Action::"mcp:use", resource is Mcp_Server);

@id("call-tools")
permit (principal, action == Action::"tool:call", resource is Tool);

// For example, keep a team and its agents from a family of models:
// @id("no-opus-for-contractors")
// forbid (principal in Team::"contractors", action == Action::"model:call", resource)
// when { context has modelName && context.modelName like "*opus*" };
