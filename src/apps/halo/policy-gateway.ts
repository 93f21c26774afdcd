/** The part of `halo policy check` that compares the policy with what gateways serve and charge. */

import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { array } from 'superstruct';
import { parse } from 'yaml';
import { budgetsFile } from '#actors/budgets/settings.js';
import { catalog } from '#actors/catalog/schemas.js';
import { unlimitedFile } from '#actors/catalog/settings.js';
import { ownNameWarnings, type ServedModels } from '#client/admissions/model-lists.js';
import type { Api } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import { fields } from '#http/schema/schema.js';
import { teamsFile } from '#policy/files/teams-file.js';
import type { Policy } from '#policy/policy.js';
import type { PolicyFile, PolicyIssue } from '#policy/validation/issue.js';
import { isRecord } from '#runtime/json.js';
import { decodeText } from '#runtime/text/decode-text.js';
import { YamlReader } from '#runtime/yaml/yaml-reader.js';

/**
 * Fetches the gateways' models, or none without a server. A failure is silent, because the check of
 * names has already reported it.
 */
export async function fetchServedModels(
  openApi: () => Promise<Api | undefined>,
): Promise<ServedModels> {
  try {
    const body = await (await openApi())?.call('GET /api/v1/catalog');
    return body === undefined ? [] : readAs(fields({ items: array(catalog) }), body).items;
  } catch {
    return [];
  }
}

/** A warning for each entry of a team's list that is only a gateway's own name for a model. */
export function modelListIssues(
  policy: Policy,
  files: readonly PolicyFile[],
  served: ServedModels,
): PolicyIssue[] {
  const { all } = policy.settings(teamsFile);
  return warningsIn(files, teamsFile.name, (yaml) => {
    for (const [at, { models = [] }] of all.entries()) {
      for (const text of ownNameWarnings(models, served))
        yaml.warnAt(['teams', at, 'models'], text);
    }
  });
}

/**
 * Warns of money budgets that limit nothing. A budget applies if it has `per`, or if a gateway's
 * configuration names it. The warning appears only if no money budget applies in either way,
 * judging by the `gateway.yaml` next to the policy directory. If one does, the rest are probably
 * meant for another gateway.
 */
export async function unusedBudgetIssues(
  policy: Policy,
  files: readonly PolicyFile[],
  directory: string,
): Promise<PolicyIssue[]> {
  const budgets = [...policy.settings(budgetsFile).values()];
  const money = budgets.filter(({ unit }) => unit === 'microusd');
  const isIntended = policy.settings(unlimitedFile).models.includes('*');
  if (isIntended || money.length === 0 || money.some(({ per }) => per !== undefined)) return [];
  const listed = await listedBudgets(join(dirname(directory), 'gateway.yaml'));
  if (listed === undefined || money.some(({ name }) => listed.includes(name))) return [];
  return warningsIn(files, budgetsFile.name, (yaml) => {
    for (const budget of money) {
      const cause = `${budget.name} has no per, and gateway.yaml does not name it`;
      const path = ['budgets', budgets.indexOf(budget), 'name'];
      yaml.warnAt(path, `${cause}, so it limits no model call: add per: user, or per: all`);
    }
  });
}

/**
 * Returns the budgets that `gateway.yaml` names, or undefined unless it can be read and has models.
 * `halo-gateway check` validates the file.
 */
async function listedBudgets(path: string): Promise<unknown[] | undefined> {
  try {
    const { models, budgets } = parse(decodeText(await readFile(path)), { logLevel: 'error' });
    if (!Array.isArray(models) || models.length === 0) return undefined;
    return Array.isArray(budgets) ? budgets.filter(isRecord).map(({ name }) => name) : [];
  } catch {
    return undefined;
  }
}

function warningsIn(
  files: readonly PolicyFile[],
  name: string,
  warn: (yaml: YamlReader) => void,
): PolicyIssue[] {
  const file = files.find((one) => one.name === name);
  const issues: PolicyIssue[] = [];
  if (file === undefined) return issues;
  const yaml = new YamlReader(file, issues);
  // Warnings need the parsed file for their positions. The policy is accepted, so it is valid.
  yaml.root();
  warn(yaml);
  return issues;
}
