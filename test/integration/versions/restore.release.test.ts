import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { recordKey } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { TestKey } from '../../../packages/apps/node/src/testing/test-issuers.ts';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import type { Region } from '../../support/harness/region.ts';
import { bootstrapToken } from './linked-regions.ts';
import { startRegion } from './regions.ts';

function run(region: Region, line: string, token = bootstrapToken): ReturnType<typeof skerry> {
  return skerry(region.nodes[0]!.clientUrl, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: token } });
}

async function succeed(region: Region, line: string): Promise<string> {
  const { code, out, err } = await run(region, line);
  expect(code, `${line}: ${err}`).toBe(0);
  return out;
}

/** Saves a finalized cluster that has every kind of record, and restores it into a new node of the previous release. */
async function restoreIntoPrevious(): Promise<CommandResult> {
  const settings = { bootstrapToken, partitions: 1 };
  const bin = await binOf(previousRelease);
  const [source, target] = await Promise.all([
    startRegion({ nodes: 1, settings }),
    startRegion({ nodes: 1, settings, bin }),
  ]);
  const db = await source.client(source.nodes, { accessToken: bootstrapToken });
  // With fixed keys, no node contacts the issuer.
  const keys = join(source.folder, 'keys.json');
  writeFileSync(keys, JSON.stringify({ keys: [(await TestKey.create('key')).jwk] }));
  for (const line of [
    'upgrade finalize',
    'kv set shop/a 1',
    'schema set encrypted --keys vault/* --format age',
    'schema set text --keys shop/* --format text',
    'access role set agent --allow read,report:shop/ --requests-per-second 500',
    'access role set deploy --allow read,write,report,schema:shop/ --allow schema:other/',
    'access role set reporter --allow report:shop/',
    'access role set schemas --allow schema:shop/',
    `access issuer set corp --url https://login.example.com --audience skerry --jwks-file ${keys} --client-id cli --client-secret public --allow-unsafe`,
    'access binding set both --issuer corp --claim sub=a --role deploy --role schemas',
    'access binding set lone --issuer corp --claim sub=b --role schemas',
  ])
    await succeed(source, line);
  await db.set(recordKey('apply', 'shop/'), 'record');
  const create = async (name: string, roles: string): Promise<string> =>
    (JSON.parse(await succeed(source, `access token create ${name} ${roles} -o json`)) as { token: string }).token;
  const tokens = {
    agent: await create('agent', '--role agent --role reporter'),
    deploy: await create('deploy', '--role deploy --role schemas'),
    schemas: await create('schemas', '--role schemas'),
  };
  const backup = join(source.folder, 'backup.jsonl');
  await succeed(source, `backup save ${backup} --with-access`);
  const restored = await run(target, `backup restore ${backup} --as new --with-access`);
  const outcomes = async (line: string): Promise<string> => {
    const results = await Promise.all(Object.values(tokens).map((token) => run(target, line, token)));
    return results.map(({ code, err }) => (code === 0 ? 'ok' : (/FORBIDDEN/.exec(err)?.[0] ?? err))).join(' ');
  };
  expect(await outcomes('kv get shop/a'), restored.err).toBe('ok ok FORBIDDEN');
  expect(await outcomes('kv set shop/b 2')).toBe('FORBIDDEN ok FORBIDDEN');
  for (const line of ['kv set other/b 2', 'access ls'])
    expect(await outcomes(line)).toBe('FORBIDDEN FORBIDDEN FORBIDDEN');
  return restored;
}

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds(previousRelease) !== null)(
  'a restore into the previous release leaves nothing out, and its tokens work (skipped without the git history)',
  async () => {
    expect(await restoreIntoPrevious()).toMatchObject({
      code: 0,
      out: 'restored 1 key\nrestored 4 roles, 3 tokens, 1 issuer, 2 bindings\nrestored 2 schemas\nrestored 1 apply record\n',
    });
  },
);
