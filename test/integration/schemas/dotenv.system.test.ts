import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerry } from '../../support/harness/in-process.ts';

const schema = JSON.stringify({ properties: { TIMEOUT_MS: { type: 'string', pattern: '^[0-9]+$' } } });

test('schemas of the format dotenv refuse a malformed variable', async () => {
  const secure = await SecureRegion.start(['a'], { partitions: 1 });
  onTestFinished(() => secure.region.stop());
  const run = (line: string, input = '') =>
    skerry(secure.server.clientUrl, line.split(' '), { input, env: { SKERRY_ACCESS_TOKEN: bootstrapToken } });
  const root = temporaryDirectory();
  const [manifest, file] = [join(root, 'skerry.yaml'), join(root, 'orders/app.env')];
  mkdirSync(join(root, 'orders'));
  writeFileSync(join(root, 'env.json'), schema);
  writeFileSync(
    manifest,
    "targets: [{ prefix: orders/, from: orders, schemas: { '*.env': { file: env.json, format: dotenv } } }]",
  );
  writeFileSync(file, 'TIMEOUT_MS=500\nCOLOR=red # or blue\n');
  const [apply, set] = [`apply --file ${manifest}`, 'schema set env - --keys shop/** --format dotenv'];
  const applied = await run(apply);
  expect(applied.code).toBe(0);
  expect(applied.out + applied.err).toContain('orders/app.env, line 2: other tools start a comment');
  expect(await run(set, schema)).toMatchObject({ code: 0 });
  const violation = { code: 2, err: expect.stringContaining('line 2: /TIMEOUT_MS must match') };
  for (const key of ['orders/app.env', 'shop/variables']) {
    expect(await run(`kv set ${key} -`, 'A=1\nTIMEOUT_MS=5s\n')).toMatchObject(violation);
    expect(await run(`kv set ${key} -`, 'A=1\r\nexport TIMEOUT_MS="5"\r\n')).toMatchObject({ code: 0 });
  }
  writeFileSync(file, 'A=1\nTIMEOUT_MS=5s\n');
  const planned = await run(`plan --offline --file ${manifest}`);
  expect({ code: planned.code, err: planned.out + planned.err }).toMatchObject(violation);

  writeFileSync(join(root, 'env.json'), '{ "properties": { "A": { "type": "integer" } } }');
  const mistyped = await run(`plan --offline --file ${manifest}`);
  expect(mistyped.out + mistyped.err).toContain('every variable of a dotenv file is a string');
});
