/** The comparisons report what breaks a released client, and accept additions. */
import { join } from 'node:path';
import { Command } from 'commander';
import t from 'tap';
import { commandBreaks } from './commands.js';
import { routeBreaks } from './routes.js';
import { typeBreaks } from './sdk-types.js';

t.test('commands', async (t) => {
  const released = new Command('halo');
  released.command('kill <id> [kind]').option('-w, --wait').option('--reason <TEXT>');
  released.command('lift');
  const changed = new Command('halo');
  changed.command('kill <id> <kind>').option('--wait <TIME>').option('--reason');
  t.strictSame(commandBreaks(released, changed), [
    'halo kill --wait now needs a value',
    'halo kill -w is gone',
    'halo kill --reason no longer takes a value',
    'halo kill <kind> is now required',
    'halo lift is gone',
  ]);
  const extended = new Command('halo');
  extended
    .command('kill <id> [kind] [note]')
    .option('-w, --wait')
    .option('--reason <TEXT>')
    .option('--all');
  extended.command('release').alias('lift');
  t.strictSame(commandBreaks(released, extended), []);
});

/** An API whose one route takes and returns this schema. */
function apiWith(schema: object): object {
  const content = { 'application/json': { schema: { $ref: '#/components/schemas/Kill' } } };
  const put = { requestBody: { content }, responses: { 200: { content } } };
  return { paths: { '/kills': { put } }, components: { schemas: { Kill: schema } } };
}

t.test('routes', async (t) => {
  const id = { type: 'string' };
  const properties = { id, kind: { enum: ['user', 'agent'] }, until: { type: ['string', 'null'] } };
  const released = apiWith({ properties, required: ['id'] });
  const changed = apiWith({
    properties: { kind: { enum: ['user'] }, until: id },
    required: ['kind'],
  });
  t.strictSame(routeBreaks(released, changed), [
    'PUT /kills body.kind is now required',
    'PUT /kills body.id is gone',
    'PUT /kills body.kind lacks the value agent',
    'PUT /kills body.until is no longer of type null',
    'PUT /kills 200.id can be absent',
    'PUT /kills 200.id is gone',
    'PUT /kills 200.kind lacks the value agent',
    'PUT /kills 200.until is no longer of type null',
  ]);
  t.strictSame(routeBreaks(released, { paths: {} }), ['PUT /kills is gone']);
  const extended = apiWith({ properties: { ...properties, note: id }, required: ['id'] });
  t.strictSame(routeBreaks(released, extended), []);
});

t.test('SDK types', async (t) => {
  const folder = t.testdir({
    'released.d.ts': `export type Kind = 'user' | 'agent';
      export function open(options: { url: string }): Promise<{ id: string; at: number }[]>;
      export function close(): void;`,
    'changed.d.ts': `export type Kind = 'user';
      export function open(options: { url: string; token: string }, more: 1):
        Promise<{ at: string }[]>;`,
    'extended.d.ts': `export type Kind = 'user' | 'agent' | 'team';
      export function open(options: { url: string; token?: string }):
        Promise<{ id: string; at: number; by: string }[]>;
      export function close(): boolean;`,
  });
  const breaksOf = (name: string) => typeBreaks(join(folder, 'released.d.ts'), join(folder, name));
  t.strictSame(breaksOf('changed.d.ts').sort(), [
    'Kind is no longer "agent"',
    'close is gone',
    'open needs more arguments',
    'open().at is no longer number',
    'open().id can be absent',
    'open().id is gone',
    'open(options).token is now required',
  ]);
  t.strictSame(breaksOf('extended.d.ts'), []);
});
