import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { recordKey } from '@skerry/delivery-records';
import { describe, expect, test } from 'vitest';
import { TestKey } from '../../../packages/apps/node/src/testing/test-issuers.ts';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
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
async function restoreInto(clusterVersion: string) {
  const settings = { bootstrapToken, partitions: 1 };
  const [source, target] = await Promise.all([
    startRegion({ nodes: 1, settings }),
    startRegion({ nodes: 1, settings: { ...settings, clusterVersion }, bin: await binOf(previousRelease) }),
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
    `access issuer set corp --url https://login.example.com --audience skerry --jwks-file ${keys} --client-id cli --client-secret public`,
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
  // With `--as new`, the command waits for a new region to finalize by itself, which the others never do.
  const mode = clusterVersion === previousRelease ? '--as new' : '--mode merge';
  const restored = await run(target, `backup restore ${backup} ${mode} --with-access`);
  const outcomes = async (line: string): Promise<string> => {
    const results = await Promise.all(Object.values(tokens).map((token) => run(target, line, token)));
    return results.map(({ code, err }) => (code === 0 ? 'ok' : (/FORBIDDEN/.exec(err)?.[0] ?? err))).join(' ');
  };
  expect(await outcomes('kv get shop/a'), restored.err).toBe('ok ok FORBIDDEN');
  expect(await outcomes('kv set shop/b 2')).toBe('FORBIDDEN ok FORBIDDEN');
  for (const line of ['kv set other/b 2', 'access ls'])
    expect(await outcomes(line)).toBe('FORBIDDEN FORBIDDEN FORBIDDEN');
  const access: unknown = JSON.parse(await succeed(target, 'access ls -o json'));
  return { ...restored, target, access, warnings: restored.err.split('\n') };
}

const role = (name: string, allow: string[]): object => ({ name, rules: [{ prefix: 'shop/', allow }] });
const lines = (...patterns: RegExp[]): unknown =>
  expect.arrayContaining(patterns.map((pattern): unknown => expect.stringMatching(pattern)));

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)(
  'a restore into the previous release (skipped without the git history)',
  () => {
    test.each(['0.5', '0.6', '0.7'])(
      'leaves nothing out at cluster version %s, and its tokens work',
      async (version) => {
        const { code, out } = await restoreInto(version);
        expect([code, out]).toEqual([
          0,
          'restored 1 key\nrestored 4 roles, 3 tokens, 1 issuer, 2 bindings\nrestored 2 schemas\nrestored 1 apply record\n',
        ]);
      },
    );

    test('names what cluster version 0.4 lacks, and its tokens work', async () => {
      const { code, out, warnings, access, target } = await restoreInto('0.4');
      const withSecret =
        'access issuer set a --url https://login.example.com --audience a --client-id a --client-secret b';
      expect((await run(target, withSecret)).err).toContain('need cluster version 0.5');
      expect([code, out]).toEqual([
        4,
        'restored 1 key\nrestored 3 roles, 3 tokens, 1 issuer, 1 binding\nrestored 1 schema\nrestored 1 apply record\n',
      ]);
      expect(warnings).toEqual(
        lines(
          /role deploy was restored without the action "schema" on "shop\/", "other\/", which needs cluster version 0\.5/,
          /role schemas was not restored: it has only the action "schema"/,
          /token schemas \(\w+\) lacks the role schemas/,
          /issuer corp was restored without the setting clientSecret/,
          /binding both was restored without the role schemas/,
          /binding lone was not restored/,
          /schema encrypted was not restored: .*0\.5/,
        ),
      );
      expect(access).toMatchObject({
        roles: [
          role('agent', ['read', 'report']),
          role('deploy', ['read', 'write', 'report']),
          role('reporter', ['report']),
        ],
        bindings: [{ name: 'both', claims: [{ name: 'sub', value: 'a' }], roles: ['deploy'] }],
      });
    });

    test('names what cluster version 0.3 lacks, and its tokens work', async () => {
      const { code, out, warnings, access } = await restoreInto('0.3');
      expect([code, out]).toEqual([4, 'restored 1 key\nrestored 2 roles, 3 tokens\n']);
      expect(warnings).toEqual(
        lines(
          /role agent was restored without the action "report" on "shop\/", which needs cluster version 0\.4/,
          /role deploy was restored without the action "schema" .+ and the action "report"/,
          /role reporter was not restored/,
          /role schemas was not restored/,
          /issuer corp was not restored: UPGRADE_FIRST/,
          /binding both was not restored/,
          /binding lone was not restored/,
          /schema text was not restored: .*version 0\.4/,
          /apply record of "shop\/" was not restored: .*version 0\.4/,
        ),
      );
      expect(access).toMatchObject({
        roles: [{ ...role('agent', ['read']), limit: { requestsPerSecond: 500 } }, role('deploy', ['read', 'write'])],
      });
    });
  },
);
