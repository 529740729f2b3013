import { bindConfig } from '@skerry/config';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';
import { schema, Shop } from './rollout-shop.ts';

interface Line {
  readonly kind: string;
  readonly keys: readonly string[];
  readonly cursor: string;
  readonly values?: string;
}

const patience = { timeout: 30_000 };
let shop: Shop;

beforeAll(async () => {
  shop = await Shop.start();
});
afterAll(() => shop.stop());

function linesOf({ code, out, err }: CommandResult): Line[] {
  expect(code, err).toBe(0);
  return out.split('\n').flatMap((line) => (line === '' ? [] : (JSON.parse(line) as Line)));
}

function runAs(token: string, line: string): Promise<CommandResult> {
  return skerry(shop.endpoint, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: token } });
}

test('the person on call finds a hotfix, its author and its values from the version that an instance logs', async () => {
  const prefix = 'shop/web/';
  const applying = shop.applier(prefix);
  await shop.run(...applying({ app: 'value-1', 'secret/db': 'value-2' }), '-m', '1a2b3c4 first');
  const rollout = { prefix, instance: 'web-1', healthIntervalMs: 20, healthTimeoutMs: 60_000, healthMisses: 1 };
  let isBroken = false;
  const config = await bindConfig(shop.db, {
    prefix,
    schema,
    format: 'text',
    startTimeoutMs: 60_000,
    rollout: { ...rollout, health: () => !isBroken },
  });
  onTestFinished(() => config.close());
  await expect.poll(async () => (await shop.run('rollout', 'status', prefix)).out, patience).toMatch(/ healthy +1 /);
  const held = await shop.run(...applying({ app: 'value-3' }, '--stages 1 --bake 1ms --deadline 60s --hold -m second'));
  expect(held.code, held.err).toBe(0);
  const id = config.version.rollout ?? '';
  const [started] = linesOf(await shop.run('changes', 'shop/', '--rollout', id, '-o', 'json'));
  expect((await shop.run(...(started?.values ?? '').split(' ').slice(1))).out).toContain('+value-3');
  await shop.db.setChangeRule({ kind: 'freeze', name: 'sale', keys: ['shop/cart/**'], untilMs: Date.UTC(2100, 0) });
  await expect
    .poll(async () => (await shop.run('status')).out, patience)
    .toContain(
      `Open rollout: ${prefix}: ${id} is held: second\nFreeze: sale covers shop/cart/** until 2100-01-01T00:00:00.000Z\n`,
    );
  expect((await shop.run('rollout', 'promote', prefix)).code).toBe(0);

  const { version } = await shop.db.set(`${prefix}app`, 'value-4', { message: 'hot\nfix', bypass: 'incident 4711' });
  await expect.poll(() => config.version, patience).toMatchObject({ keyVersion: version, rollout: null });
  isBroken = true;
  await expect
    .poll(async () => (await shop.run('status')).out, patience)
    .toContain(`Unhealthy instances: ${prefix}: 1 of 1 instance: web-1`);
  expect(JSON.parse((await shop.run('rollout', 'ls', '-o', 'json')).out)).toMatchObject({
    rollouts: [{ prefix, unhealthy: [{ name: 'web-1' }], backlog: { count: 0 } }],
    freezes: [{ name: 'sale' }],
  });

  const [hotfix] = linesOf(await shop.run('changes', prefix, '--key-version', version ?? '', '-o', 'json'));
  expect(hotfix).toMatchObject({ message: 'hot\nfix', bypass: 'incident 4711', keys: [`${prefix}app`] });
  await shop.run('kv', 'del', `${prefix}app`, '-m', 'later');
  expect((await shop.run(...(hotfix?.values ?? '').split(' ').slice(1))).out).toBe('value-4\n');

  const { out } = await shop.run('changes', 'shop/');
  expect(out).not.toContain('value-');
  expect(
    out
      .replaceAll(/^\S+ {2}region-1 {2}/gm, '')
      .split('\n')
      .sort(),
  ).toEqual([
    '',
    expect.stringContaining(String.raw` changed shop/web/app (bypass: incident 4711): hot\nfix`),
    expect.stringContaining(' set the freeze sale on shop/cart/**: no changes until 2100-01-01T00:00:00Z'),
    'pipeline changed shop/web/app, shop/web/secret/db: 1a2b3c4 first',
    'pipeline changed shop/web/app: second',
    'pipeline deleted shop/web/app: later',
    `pipeline promoted the rollout ${id} of shop/web/: second`,
    `pipeline started the rollout ${id} of shop/web/ for shop/web/app: second`,
  ]);

  const narrow = await shop.region.secure.token('narrow', [{ prefix: `${prefix}secret/`, allow: ['read'] }]);
  const partial = await runAs(narrow, 'changes shop/ -o json');
  expect(linesOf(partial)).toMatchObject([{ kind: 'write', commit: '1a2b3c4', keys: [`${prefix}secret/db`] }]);
  expect(partial.err).toContain('the token may not read all of "shop/"');
  expect((await runAs(narrow, 'status')).out).not.toContain('shop/');
});

test('a cursor resumes in its own region, and another region of the same name refuses it', async () => {
  const reader = await shop.region.secure.token('reader', [{ prefix: 'feed/', allow: ['read'] }]);
  for (const name of ['a', 'b']) await runAs(bootstrapToken, `kv set feed/${name} 1 -m ${name}`);
  const follow = 'changes feed/ --follow --since 1h --count 1 -o json';
  const [first] = linesOf(await runAs(reader, follow));
  const resume = `${follow} --cursor ${first?.cursor}`;
  const [second] = linesOf(await runAs(reader, resume));
  expect([first?.keys, second?.keys].flat().sort()).toEqual(['feed/a', 'feed/b']);

  const twin = await startRegion(['a'], { partitions: 2 });
  const refused = await skerry(endpointOf(twin, 'a'), resume.split(' '));
  expect([refused.code, refused.err]).toEqual([2, expect.stringContaining('belongs to another region named region-1')]);
});
