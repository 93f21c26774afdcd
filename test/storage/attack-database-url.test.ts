/** A slightly malformed database URL is rejected instead of being misinterpreted. */
import t from 'tap';
import { clientConfig } from '#storage/postgres/connection/client-config.js';
import { DatabaseError } from '#storage/postgres/database-error.js';
import { throwsWith } from '../fixtures/match.js';

function errorFor(url: string): string {
  try {
    clientConfig({ url });
    return 'accepted';
  } catch (error) {
    return error instanceof DatabaseError ? error.code : String(error);
  }
}

t.test('an invalid port is rejected instead of falling back to the default', async (t) => {
  for (const port of [
    'abc',
    '0',
    '-1',
    '65536',
    '99999',
    '1.5',
    '5432x',
    '%205432',
    '0x10',
    '1e3',
  ]) {
    t.equal(errorFor(`postgres://u@127.0.0.1/x?port=${port}`), 'database_url_invalid', port);
  }
  for (const port of ['0', '65536', 'abc']) {
    t.equal(errorFor(`postgres://u@127.0.0.1:${port}/x`), 'database_url_invalid', port);
  }
  t.equal(clientConfig({ url: 'postgres://u@127.0.0.1/x?port=65535' }).port, 65_535);
  t.equal(clientConfig({ url: 'postgres://u@127.0.0.1:1/x' }).port, 1);
  t.equal(clientConfig({ url: 'postgres://u@127.0.0.1/x?port=' }).port, 5432);
});

t.test('a password that truncates the URL is rejected with a hint, and not echoed', async (t) => {
  for (const password of ['pa#ss', 'pa/ss', 'pa?ss', '12#ss']) {
    const read = (): unknown => clientConfig({ url: `postgres://u:${password}@127.0.0.1/d` });
    throwsWith(t, read, {
      message: /^The database URL [a-zA-Z ]+: in a password, encode # as %23, /,
    });
  }
});

t.test('a NUL byte, which could inject another setting, is rejected', async (t) => {
  for (const url of [
    'postgres://u%00x@127.0.0.1/d',
    'postgres://u:p%00x@127.0.0.1/d',
    'postgres://u@127.0.0.1/d%00options%00-c%20fsync=off',
    'postgres://u@127.0.0.1/d?application_name=a%00b',
    'postgres://u@127.0.0.1/d?options=%00',
    'postgres://u@/d?host=/tmp%00',
  ]) {
    t.equal(errorFor(url), 'database_url_invalid', url);
  }
});

t.test('certificate options are never silently ignored', async (t) => {
  for (const name of ['sslrootcert', 'sslcert', 'sslkey']) {
    for (const mode of ['', '&sslmode=disable']) {
      const url = `postgres://u@127.0.0.1/d?${name}=/etc/x.pem${mode}`;
      t.equal(errorFor(url), 'database_url_invalid', url);
    }
  }
});

t.test('a role or a database may have any name', async (t) => {
  for (const name of ['ro le"x', "o'x", 'рöле', 'a@b:c/d?e#f&g', '%41', 'UPPER', '😀', '..']) {
    const url = `postgres://${encodeURIComponent(name)}:p@127.0.0.1/${encodeURIComponent(name)}`;
    const { user, database } = clientConfig({ url });
    t.strictSame([user, database], [name, name]);
  }
});

t.test('URL forms that only psql supports are rejected with an alternative', async (t) => {
  const messageFor = (url: string): string => {
    try {
      clientConfig({ url });
      return 'accepted';
    } catch (error) {
      return (error as Error).message;
    }
  };
  const local = 'postgres://u:p@127.0.0.1/d';
  for (const url of [
    'postgres://u:p@h1:5432,h2:5432/d?target_session_attrs=read-write',
    'postgres://u:p@h1,h2/d',
    'postgres://u:p@/d?host=h1,h2',
  ]) {
    t.match(
      messageFor(url),
      /lists several hosts: specify one that always points to the primary/,
      url,
    );
  }
  t.equal(messageFor('postgres://u:a%2Cb,c@127.0.0.1/d'), 'accepted', 'a comma in a password');
  t.match(messageFor(`${local}?connect_timeout=10`), /sets connect_timeout: remove it/);
  t.match(
    messageFor(`${local}?channel_binding=require`),
    /use channel_binding=prefer and sslmode=/,
  );
  t.match(messageFor(`${local}?channel_binding=yes`), /neither prefer nor disable/);
  t.match(
    messageFor(`${local}?sslrootcert=system&sslmode=require`),
    /requires sslmode=verify-full/,
  );
});
