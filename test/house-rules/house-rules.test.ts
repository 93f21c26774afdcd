/** Enforces the mechanically checkable style rules, and tests the rules themselves. */
import t from 'tap';
import { type Example, ruleExamples } from './bad-examples.js';
import { codingAgentRules } from './coding-agents.js';
import { importRules, importTreeRules } from './imports.js';
import { crossingsOf, moduleRules, PUBLIC_FILES } from './modules.js';
import { otherRuntimeRules } from './other-runtimes.js';
import { plainNodeRules } from './plain-node.js';
import {
  loadTexts,
  loadUnits,
  parseUnit,
  type TextRule,
  type TreeRule,
  type UnitRule,
  type Violation,
} from './source.js';
import { syntaxRules } from './syntax.js';
import { testNameRules, testNameTreeRules } from './tests.js';
import { textRules, textTreeRules, textUnitRules } from './text.js';

const root = process.cwd();
const unitRules: readonly UnitRule[] = [
  ...textUnitRules,
  ...syntaxRules,
  ...importRules,
  ...codingAgentRules,
  ...testNameRules,
  ...plainNodeRules,
];
const treeRules: readonly TreeRule[] = [
  ...importTreeRules,
  ...moduleRules,
  ...otherRuntimeRules,
  ...testNameTreeRules,
  ...textTreeRules,
];

function report(violations: readonly Violation[]): string[] {
  return violations.map(({ path, line, message }) => `${path}:${line} ${message}`);
}

function checkOf(rule: UnitRule | TreeRule | TextRule): (files: readonly Example[]) => Violation[] {
  const parse = (file: Example): ReturnType<typeof parseUnit> => parseUnit(file.path, file.text);
  const unitRule = unitRules.find((one) => one === rule);
  if (unitRule !== undefined) return (files) => files.map(parse).flatMap(unitRule.check);
  const treeRule = treeRules.find((one) => one === rule);
  if (treeRule !== undefined) return (files) => treeRule.check(files.map(parse));
  return (files) => files.flatMap((rule as TextRule).check);
}

const allRules = [...unitRules, ...treeRules, ...textRules];

t.test('every house rule rejects its bad examples and accepts near misses', async (t) => {
  t.strictSame(
    allRules.map((rule) => rule.name).sort(),
    ruleExamples.map((examples) => examples.rule).sort(),
    'every rule has examples, and every example a rule',
  );
  for (const rule of allRules) {
    const examples = ruleExamples.find((one) => one.rule === rule.name);
    const check = checkOf(rule);
    for (const files of examples?.bad ?? []) {
      const text = files.map((file) => file.text.slice(0, 60)).join(' | ');
      t.not(check(files).length, 0, `${rule.name} refuses ${files[0]?.path}: ${text}`);
    }
    for (const files of examples?.good ?? []) {
      t.strictSame(report(check(files)), [], `${rule.name} lets ${files[0]?.path} through`);
    }
  }
});

t.test('the repository follows every house rule', async (t) => {
  const units = loadUnits(root);
  const texts = loadTexts(root);
  t.ok(
    units.some((unit) => unit.path === 'src/runtime/time/clock.ts'),
    'the rules look at this tree',
  );
  const used = new Set(crossingsOf(units).map(({ to, file }) => `${to}/${file}`));
  for (const [name, files] of Object.entries(PUBLIC_FILES)) {
    for (const file of files.filter((one) => !used.has(`${name}/${one}`))) {
      t.fail(`no other module imports ${name}/${file}: remove it from PUBLIC_FILES`);
    }
  }
  const found = new Map<string, Violation[]>([
    ...unitRules.map((rule) => [rule.name, units.flatMap(rule.check)] as const),
    ...treeRules.map((rule) => [rule.name, rule.check(units)] as const),
    ...textRules.map((rule) => [rule.name, texts.flatMap(rule.check)] as const),
  ]);
  for (const [rule, violations] of found) {
    for (const one of report(violations)) t.fail(`${rule}: ${one}`, { at: null, stack: '' });
    if (violations.length === 0) t.pass(rule);
  }
});
