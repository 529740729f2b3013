// The fixtures `release-VERSION-agent-*`: the directory of an agent in each layout, which was killed on a candidate, one with a secret, and a `--cache`.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { flagsOf, runAs, writeRelease } from '../../scenarios/lib/delivery.ts';
import { programsOf, type Release } from '../../support/harness/builds.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { outputOf } from '../../support/harness/program.ts';
import { withRegion } from '../../support/harness/region.ts';
import { ageEncrypt, createIdentity } from '../../support/encryption.ts';
import { deliveryRegion, packAgent } from './delivery.ts';
import { fixturePath } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';

export const layouts = ['link', 'volume'] as const;

/** The directory holds release 1 of `shop/app.json` as its stored version, and shows release 2. */
export async function recordAgentDirectory(
  fixture: string,
  release: Release,
  layout: (typeof layouts)[number],
): Promise<void> {
  const { bin } = await programsOf(release);
  await withRegion({ ...deliveryRegion, bin }, async (region) => {
    const operator = { bin, accessToken: bootstrapToken };
    writeRelease(region, 1);
    await runAs(region, operator, 'apply config --prefix shop/');
    const flags =
      `--prefix shop/ --dir agent/files --layout ${layout} --instance web --reload true --health true`.split(' ');
    const agent = startAgent([...flags, ...flagsOf(region, operator)], { bin, cwd: region.folder });
    try {
      await agent.until('the report', async () =>
        (await runAs(region, operator, 'rollout status shop/ -o json')).includes('"healthy"'),
      );
      writeRelease(region, 2);
      await runAs(region, operator, 'apply config --prefix shop/ --stages 1 --bake 1s --hold');
    } finally {
      await agent.kill();
    }
    const root = join(region.folder, 'agent');
    mkdirSync(fixturePath(fixture));
    packAgent(fixture, root, readdirSync(root).toSorted().toReversed());
  });
}

/** The directory holds `token`, decrypted from `shop/token.age`. The identity is not kept. */
export async function recordSecretDirectory(fixture: string, release: Release): Promise<void> {
  const { bin } = await programsOf(release);
  await withRegion({ ...deliveryRegion, bin }, async (region) => {
    const operator = { bin, accessToken: bootstrapToken };
    const identity = createIdentity(region.folder);
    writeRelease(region, 1);
    writeFileSync(join(region.folder, 'config/token.age'), ageEncrypt('example', [identity], { armor: true }));
    await runAs(region, operator, 'apply config --prefix shop/');
    const flags = '--prefix shop/ --dir agent/files --layout volume --age-identity age.key --once --reload true';
    await outputOf(startAgent([...flags.split(' '), ...flagsOf(region, operator)], { bin, cwd: region.folder }));
    mkdirSync(fixturePath(fixture));
    packAgent(fixture, join(region.folder, 'agent'), ['files']);
  });
}

/** The cache holds `shop/default/app.json` and `shop/north/token.age` of the cluster `fixture`. The identity protects nothing else. */
export async function recordAgentCache(fixture: string, release: Release): Promise<void> {
  const { bin, connect } = await programsOf(release);
  await withRegion({ name: 'north', nodes: 1, bin, connect, settings: { cluster: 'fixture' } }, async (region) => {
    const identity = createIdentity(region.folder, 'example');
    const db = await region.client();
    await db.set('shop/default/app.json', '{"release":1}');
    await db.set('shop/north/token.age', ageEncrypt('example', [identity]));
    const flags =
      '--prefix shop/ --dir files --cache cache --layers default,{region} --age-identity example.key --once';
    const endpoint = ['--endpoint', region.nodes[0]?.clientUrl ?? ''];
    await outputOf(startAgent([...flags.split(' '), ...endpoint], { bin, cwd: region.folder }));
    mkdirSync(fixturePath(fixture));
    packAgent(fixture, region.folder, ['cache', 'example.key']);
  });
}
