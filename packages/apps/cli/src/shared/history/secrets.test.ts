import { encodeSchemaRecord, schemaKeys } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { writeConcurrently } from '../../testing/faults.ts';
import { startCli } from '../../testing/test-cli.ts';

test.each([
  ['that a schema marks as secret', 'app/password'],
  ['that should have been encrypted', 'db.sops.json'],
])('no command prints a value %s as JSON, unless it is asked to', async (_, key) => {
  const cli = await startCli({ nodes: [1, 1] });
  const schema = { pattern: 'password', format: 'text', schema: null, secret: true } as const;
  await cli.cluster.finish(cli.db.set(schemaKeys('app/').current, encodeSchemaRecord({ schemas: [schema] })));
  await writeConcurrently(cli, [(db) => db.set(key, 'hunter1'), (db) => db.set(key, 'hunter2')]);
  for (const line of [
    `kv history ${key}`,
    `kv diff ${key}`,
    `kv swap ${key} a b --scope region`,
    'conflicts ls',
    `conflicts explain ${key}`,
    'conflicts watch --from-start --count 1',
    `kv rollback ${key} --dry-run`,
    `kv rollback ${key}`,
  ]) {
    expect((await cli.line(`${line} -o json`)).out, line).toMatch(/^(?=.*"hidden":true)(?!.*hunter)/s);
    expect((await cli.line(`${line} -o json --show-secrets`)).out, line).toContain('hunter');
    expect(JSON.stringify(await cli.line(line)), line).not.toContain('hunter');
  }
  expect((await cli.line(`conflicts restore ${key}`)).out).toMatch(/^restored(?!.*hunter)/s);
});
