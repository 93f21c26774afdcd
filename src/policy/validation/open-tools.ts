/**
 * Finds rules that keep a caller from an MCP server (`mcp:use`), but not from its tools
 * (`tool:call`). Such a rule hides the list of tools, so it appears to work. Rules are compared by
 * their form, without evaluating them.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import type { RuleActions } from '../analysis/rule-actions.js';
import { entitiesIn } from '../entity-uid.js';
import { resourceGroups } from '../request/resource-groups.js';
import { TOOL_ACTION, USE_ACTION } from '../request/tool-actions.js';
import { issueAt, type SourcePolicy } from './cedar-source.js';
import type { PolicyIssue } from './issue.js';
import { conjunctsOf, strictnessOf } from './overrides.js';
import { needsConfirmation } from './security-checks.js';

/** One setting corrects all of these warnings, so a few examples are enough. */
const WARNINGS_MAX = 20;
const MESSAGE =
  `this rule restricts only ${USE_ACTION}, so callers whom it stops can still call the server’s ` +
  'tools: add `mcp: {requireUseForTools: true}` to halos.yaml';
/** Stands for an unconstrained principal or server, and for no conditions. */
const ANY = '';
const IS_LOCAL = JSON.stringify({ has: { left: { Var: 'context' }, attr: 'local' } });

interface McpRule {
  readonly source: SourcePolicy;
  readonly strictness: number;
  readonly isOnUse: boolean;
  readonly isOnTools: boolean;
  readonly principal: string;
  readonly conditions: string;
  readonly server: string;
  /** Its scope names one tool, rather than all tools of `server`. */
  readonly isOneTool: boolean;
}

/**
 * Returns the warnings for a policy without `mcp.requireUseForTools`. They concern rules on
 * `mcp:use` alone: a plain permit (strictness 0) if the server's tools are permitted more widely,
 * and a restricting rule if no equally strict rule covers the tools.
 */
export function rulesWithOpenTools(
  policies: readonly SourcePolicy[],
  schema: RuleActions,
): PolicyIssue[] {
  const rules = policies.map((source) => mcpRule(source, schema));
  // A gateway cannot ask for a confirmation, so such a permit lets no call through.
  const permits = rules.filter(
    ({ source: { json } }) => json.effect === 'permit' && !needsConfirmation(json),
  );
  const toolPermits = permits.filter((rule) => rule.isOnTools && !isForHooks(rule.source.json));
  if (toolPermits.length === 0) return [];
  const isUsePermitted = coverageBy(permits.filter(({ isOnUse }) => isOnUse));
  const wider = toolPermits.filter((rule) => !rule.isOnUse && !isUsePermitted(rule, 0));
  const openServers = new Set(wider.map(({ server }) => server));
  const isOpen = ({ server }: McpRule): boolean =>
    openServers.has(ANY) || openServers.has(server) || (server === ANY && wider.length > 0);
  const areToolsRestricted = coverageBy(rules.filter((rule) => rule.isOnTools && !rule.isOneTool));
  return rules
    .filter((rule) => rule.isOnUse && !rule.isOnTools)
    .filter((rule) =>
      rule.strictness === 0 ? isOpen(rule) : !areToolsRestricted(rule, rule.strictness),
    )
    .slice(0, WARNINGS_MAX)
    .map(({ source }) => issueAt(source, 'warning', 'mcp_use_misses_tools', MESSAGE));
}

/** Tests whether one of `rules`, at least that strict, matches whenever another rule does. */
function coverageBy(rules: readonly McpRule[]): (other: McpRule, strictness: number) => boolean {
  const strictest = new Map<string, number>();
  for (const { principal, conditions, server, strictness } of rules) {
    const key = JSON.stringify([principal, conditions, server]);
    strictest.set(key, Math.max(strictness, strictest.get(key) ?? 0));
  }
  return (other, strictness) =>
    [ANY, other.principal].some((principal) =>
      [ANY, other.conditions].some((conditions) =>
        [ANY, other.server].some(
          (server) =>
            (strictest.get(JSON.stringify([principal, conditions, server])) ?? -1) >= strictness,
        ),
      ),
    );
}

function mcpRule(source: SourcePolicy, schema: RuleActions): McpRule {
  const { json } = source;
  const inScope = schema.of(json).map(({ uid }) => uid.id);
  const required = json.conditions.filter(({ kind }) => kind === 'when');
  const named = [...entitiesIn(required)].map(({ id }) => id);
  // A condition can also select the action, as in `when { action == Action::"mcp:use" }`.
  const selectsUse = named.includes(USE_ACTION) && !named.includes(TOOL_ACTION);
  const [resource] = entitiesIn(json.resource);
  const [group] = resource === undefined ? [] : resourceGroups(resource);
  return {
    source,
    strictness: strictnessOf(json),
    isOnUse: inScope.includes(USE_ACTION),
    isOnTools: inScope.includes(TOOL_ACTION) && !selectsUse,
    principal: json.principal.op === 'All' ? ANY : JSON.stringify(json.principal),
    conditions: json.conditions.length === 0 ? ANY : JSON.stringify(json.conditions),
    server: (group ?? resource)?.id ?? ANY,
    isOneTool: group !== undefined,
  };
}

function isForHooks({ conditions }: PolicyJson): boolean {
  return conditions.some(
    ({ kind, body }) =>
      kind === 'when' && conjunctsOf(body).some((one) => JSON.stringify(one) === IS_LOCAL),
  );
}
