import t from 'tap';
import { AliasIndex, isSameModel, isSameTool } from '#policy/names/aliases.js';

const OPUS = [
  'claude-opus-4',
  'claude-opus-4-0',
  'Claude-Opus-4',
  'claude-opus-4-latest',
  'claude-opus-4[1m]',
  'claude-opus-4-20250514',
  'claude-4-opus-20250514',
  'claude-opus-4@20250514',
  'anthropic/claude-opus-4',
  'anthropic.claude-opus-4-20250514-v1:0',
  'us-gov.anthropic.claude-opus-4-20250514-v1:0:200k',
  'bedrock/global.anthropic.claude-opus-4-v1',
  'arn:aws:bedrock:us-east-1::foundation-model/anthropic.claude-opus-4-20250514-v1:0',
  'arn:aws:bedrock:eu-west-1:1:inference-profile/eu.anthropic.claude-opus-4-20250514-v1:0',
  'projects/p/locations/global/publishers/anthropic/models/claude-opus-4@20250514',
];

t.test('dated and undated names, aliases and cloud IDs denote the same model', async (t) => {
  const pairs = [
    ...OPUS.flatMap((one) => OPUS.map((other) => [one, other] as const)),
    ['claude-3-5-sonnet-v2@20241022', 'apac.anthropic.claude-3-5-sonnet-20241022-v2:0'],
    ['claude-opus-4.1', 'claude-opus-4-1-20250805'],
    ['gpt-4o', 'azure/gpt-4o-2024-08-06'],
    ['gpt-35-turbo', 'gpt-3.5-turbo-0125'],
    ['gpt-oss-120b', 'openai.gpt-oss-120b-1:0'],
  ] as const;
  t.strictSame(
    pairs.filter(([one, other]) => !isSameModel(one, other)),
    [],
  );
});

t.test('a name is not a prefix, and two snapshots are different models', async (t) => {
  const pairs = [
    ...OPUS.map((one) => [one, 'claude-opus-4-1'] as const),
    ...OPUS.map((one) => [one, 'us.anthropic.claude-opus-4-1-20250805-v1:0'] as const),
    ['gpt-4o-2024-05-13', 'gpt-4o-2024-08-06'],
    ['gpt-4o', 'gpt-4o-mini'],
    ['gpt-4', 'gpt-4.1'],
    ['deepseek-v2', 'deepseek-v3'],
    ['team-a/default', 'team-b/default'],
  ] as const;
  t.strictSame(
    pairs.filter(([one, other]) => isSameModel(one, other)),
    [],
  );
});

t.test('each client’s spelling denotes the same tool', async (t) => {
  t.ok(isSameTool('prod-db/drop-table', 'prod_db/drop_table'));
  t.ok(isSameTool('prod-db/repo.delete', 'prod-db/repo_delete'));
  t.ok(isSameTool('prod--db/drop', 'prod/db__drop'));
  t.notOk(isSameTool('prod-db/drop', 'prod-db/drop-table'));
  t.notOk(isSameTool('prod/db-drop', 'prod-db/drop'));
});

t.test('a tool is found under the name that Codex truncates or disambiguates', async (t) => {
  const long = `ops/${'delete-'.repeat(10)}all`;
  const index = new AliasIndex([long, 'ops/drop-table'].map((id) => ({ kind: 'tool', id })));
  const found = (id: string) => index.find('tool', id).map((one) => one.id);
  const start = long.replaceAll('-', '_').slice(0, 45);
  t.strictSame(found(`${start}_0123456789ab`), [long]);
  t.strictSame(found(start), []);
  t.strictSame(found('ops_0123456789ab/drop_table_ba9876543210'), ['ops/drop-table']);
  t.strictSame(found('ops/delete_0123456789ab'), []);
});
