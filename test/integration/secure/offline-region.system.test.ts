import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { CommandResult } from '../../support/harness/cli.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { until } from '../../support/harness/until.ts';

const bootstrapToken = 'bootstrap-token-of-this-test';

test('changes of access name an offline region, and its overwrite does not bring back a deleted grant', async () => {
  const settings = { bootstrapToken, partitions: 1, timing: { tombstoneKeepMs: 100 } };
  const cluster = await Cluster.start({ sizes: [1, 1], launcher: inThisProcess, settings });
  onTestFinished(async () => {
    await cluster.stop();
    cluster.remove();
  });
  const at = (region: number, line: string): Promise<CommandResult> =>
    skerry(cluster.nodes[region - 1]?.clientUrl ?? '', line.split(' '), {
      env: { SKERRY_ACCESS_TOKEN: bootstrapToken, SKERRY_FAILOVER: 'false' },
    });
  for (const region of cluster.regions) await region.finalized();
  await at(1, 'kv set grant read');
  expect((await at(1, 'access role set app --allow read:app/')).out).toMatch(/\nconfirmed by region-1, region-2\n$/);
  expect(await at(1, 'access token create shop --role app')).toMatchObject({
    out: expect.stringMatching(/^\S+\n$/),
    err: 'confirmed by region-1, region-2\n',
  });

  await cluster.isolate(cluster.region(1));
  await at(2, 'kv set grant write');
  const err = expect.stringContaining('Warning: not confirmed by region-2.');
  expect(await at(1, 'access token del shop')).toEqual({ code: 0, out: 'deleted\nconfirmed by region-1\n', err });
  expect(await at(1, 'region evict region-2 --yes')).toMatchObject({ code: 0 });
  await at(1, 'kv del grant');
  for (const line of [
    'role set other --allow read:other/',
    'token create other --role app',
    'role del other',
    'issuer set corp --url http://127.0.0.1:1 --audience skerry',
    'binding set shop --issuer corp --claim groups=shop --role app',
    'binding del shop',
    'issuer del corp',
  ]) {
    const result = await at(1, `access ${line} -o json`);
    expect(result, line).toMatchObject({ code: 0, err });
    expect(JSON.parse(result.out), line).toMatchObject({ confirmed: ['region-1'], unconfirmed: ['region-2'] });
  }

  // No API shows that the tombstone has been collected.
  await sleep(2_500);
  await cluster.heal();
  await until('the grant to be deleted in region-2', async () => (await at(2, 'kv get grant')).code === 2, 30_000);
  await until('the conflict', async () => /grant +superseded +write/.test((await at(1, 'conflicts ls')).out), 30_000);
  expect(await at(1, 'kv get grant')).toMatchObject({ code: 2 });
});
