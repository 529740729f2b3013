import type { Client } from '@skerry/client';
import { followPrefix } from '@skerry/config';
import { promoteRollout, readChanges, rolloutStatus, type RepositoryApplyOptions } from '@skerry/delivery';
import { changeRuleOf, type ChangeRule } from '@skerry/delivery-records';
import { proxyOf, startWallMs } from '@skerry/testing/internal';
import { expect, it } from 'vitest';
import { txnOverride } from '../fleet/fleet.ts';
import { Pipeline, prefix } from '../testing/pipeline.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

/* What an apply and its controller do about the rules that the node enforces (I31). */

const keys = [`${prefix}**`];

function protection(minRolloutMs: number, except: readonly string[] = []): ChangeRule {
  return changeRuleOf({ kind: 'protection', name: 'prod', keys, except, minRolloutMs });
}

class Site {
  readonly cluster = new ScriptedCluster(1, { timing: { tickMs: 20 }, isNew: true });
  /** While this is true, the controller finds no rules, as if it had asked a node that lacks them. */
  hidesRules = false;
  /** The reason of each transaction that had a bypass. */
  readonly bypasses: string[] = [];
  isHealthy = true;
  pipeline!: Pipeline;

  static async start(): Promise<Site> {
    const site = new Site();
    const [client] = await site.cluster.clients([1]);
    const txn = txnOverride((given, options) => {
      if (options.bypass !== undefined && given.then?.some((step) => 'set' in step)) site.bypasses.push(options.bypass);
      return client.txn(given, options);
    });
    const changeRules: Client['changeRules'] = async (options) => (site.hidesRules ? [] : client.changeRules(options));
    site.pipeline = new Pipeline(site.cluster, proxyOf(client, { txn, changeRules }));
    return site;
  }

  /** Applies `1` without rules, and starts an instance. */
  static async running(): Promise<Site> {
    const site = await Site.start();
    await site.pipeline.apply('1');
    followPrefix(site.db, { prefix, instance: 'web-1', health: () => site.isHealthy, activate: () => {} });
    await site.cluster.run(1_500);
    return site;
  }

  get db(): Client {
    return this.pipeline.db;
  }

  get wallMs(): number {
    return startWallMs + Math.round(this.cluster.nowMs);
  }

  freeze(inMs: number, forMs: number): ChangeRule {
    const fromMs = this.wallMs + inMs;
    return changeRuleOf({ kind: 'freeze', name: 'launch', keys, fromMs, untilMs: fromMs + forMs });
  }

  /** Replaces all rules. */
  async setRules(...rules: ChangeRule[]): Promise<void> {
    const { db, cluster } = this;
    for (const rule of await cluster.finish(db.changeRules())) await cluster.finish(db.deleteChangeRule(rule));
    for (const rule of rules) await cluster.finish(db.setChangeRule(rule));
  }

  async stored(): Promise<string | null> {
    return (await this.cluster.finish(this.db.get(`${prefix}a`))).value;
  }
}

it('the first apply of a protected prefix is a rollout that lasts the required time, although it has no stages or instances', async () => {
  const site = await Site.start();
  await site.setRules(protection(1_000), { ...protection(4_000), name: 'longer' });
  const { state, rollout } = (await site.pipeline.apply('1', { stages: undefined })) ?? {};
  expect([state, rollout?.stages]).toEqual(['promoted', ['1', '100%']]);
  const lastedMs = (rollout?.promotion?.timeMs ?? 0) - (rollout?.timeMs ?? 0);
  expect(lastedMs).toBeGreaterThanOrEqual(4_000);
  expect(lastedMs).toBeLessThan(5_000);
});

it('a direct apply of protected keys needs a bypass, which goes only to the targets that a rule covers', async () => {
  const site = await Site.start();
  const { pipeline } = site;
  pipeline.laterPrefixes = ['other/'];
  await site.setRules(protection(60_000));
  await expect(pipeline.apply('1', {}, { noStages: true })).rejects.toMatchObject({
    code: 'PROTECTED',
    details: [expect.stringMatching(/app\/a is protected by the rule "prod".*--bypass REASON/)],
  });
  expect(await site.cluster.finish(site.db.get('other/a'))).toMatchObject({ value: null });

  await pipeline.apply('1', {}, { noStages: true, bypass: 'incident' });
  expect([pipeline.lastResults.map(({ state }) => state), site.bypasses]).toEqual([
    ['applied', 'applied'],
    ['incident'],
  ]);
  await site.setRules(protection(60_000, [`${prefix}a`]));
  expect(await pipeline.apply('2')).toMatchObject({ state: 'applied' });
});

it('a protected change that exceeds a rollout names the bypass', async () => {
  const site = await Site.start();
  await site.setRules(protection(0));
  await expect(site.pipeline.apply('"'.repeat(300_000))).rejects.toMatchObject({
    code: 'PROTECTED',
    details: [expect.stringMatching(/the candidate takes .* pass --no-stages --bypass REASON/)],
  });
});

it('the gate runs before and after the wait for a protection, and a failure during the wait aborts', async () => {
  const site = await Site.running();
  await site.setRules(protection(6_000));
  const gateMs: number[] = [];
  const gateOf = () => async (): Promise<null> => (gateMs.push(site.cluster.nowMs), null);
  // The wait is longer than the deadline.
  expect(await site.pipeline.apply('2', { gate: 'gate' }, { gateOf })).toMatchObject({ state: 'promoted' });
  expect(gateMs).toHaveLength(2);
  expect((gateMs[1] ?? 0) - (gateMs[0] ?? 0)).toBeGreaterThan(3_000);

  await site.setRules(protection(3_600_000));
  const onEvent: RepositoryApplyOptions['onEvent'] = (event) => {
    if (event.kind === 'progress' && event.progress.event === 'protection') site.isHealthy = false;
  };
  expect(await site.pipeline.apply('3', {}, { onEvent })).toMatchObject({ state: 'failed', reason: 'instance-failed' });
});

it('a controller obeys a node that knows other rules: it waits as long as the node says, or aborts for its freeze', async () => {
  const site = await Site.running();
  await site.setRules(protection(5_000));
  site.hidesRules = true;
  const startMs = site.cluster.nowMs;
  expect(await site.pipeline.apply('2')).toMatchObject({ state: 'promoted' });
  expect(site.cluster.nowMs - startMs).toBeGreaterThan(5_000);

  await site.cluster.finish(site.db.setChangeRule(site.freeze(2_000, 60_000)));
  expect(await site.pipeline.apply('3')).toMatchObject({
    state: 'skipped',
    rollout: { state: 'aborted', reason: 'frozen', abort: { reason: expect.stringMatching(/frozen.*launch/) } },
  });
});

it('a freeze that begins during a stage aborts only that rollout, and the first apply after the freeze rolls it out', async () => {
  const site = await Site.running();
  const { pipeline, cluster } = site;
  pipeline.laterPrefixes = ['other/'];
  await site.setRules(site.freeze(2_000, 8_000));
  await pipeline.apply('2', { bakeMs: 60_000, deadlineMs: 120_000 });
  expect(pipeline.lastResults).toMatchObject([
    { state: 'skipped', reason: 'frozen', rollout: { state: 'aborted', returned: ['web-1'] } },
    { state: 'applied' },
  ]);

  expect(await pipeline.apply('2')).toMatchObject({ state: 'skipped', reason: 'frozen', rollout: null });
  expect(await site.stored()).toBe('1');
  await cluster.run(8_000);
  expect(await pipeline.apply('2')).toMatchObject({ state: 'promoted' });
  expect(pipeline.lastPlan?.targets[0]?.verdicts).toEqual([]);
});

it('no stage begins and no rollout is held once a freeze is in force', async () => {
  const site = await Site.running();
  const gateOf = () => async (): Promise<null> => (await site.db.setChangeRule(site.freeze(0, 60_000)), null);
  for (const choices of [{ stages: [{ count: 1 }, { count: 2 }] }, { hold: true }]) {
    await site.setRules();
    // The controller polls only every minute.
    const result = await site.pipeline.apply('2', { ...choices, gate: 'gate' }, { gateOf, confirmMs: 60_000 });
    expect(result).toMatchObject({ reason: 'frozen', rollout: { stage: 1 } });
  }
});

it('a held rollout stays open during a freeze, and a bypass carries a rollout through its stages without a wait', async () => {
  const site = await Site.running();
  const { pipeline, cluster, db } = site;
  await site.setRules(protection(3_600_000));
  expect(await pipeline.apply('2', { hold: true })).toMatchObject({ state: 'held' });
  await cluster.finish(db.setChangeRule(site.freeze(0, 3_600_000)));
  const wallClock = (): number => site.wallMs;
  await expect(cluster.finish(promoteRollout(db, prefix, { wallClock }))).rejects.toMatchObject({ code: 'FROZEN' });
  expect(await pipeline.apply('3', {}, { abortOpen: true })).toMatchObject({ state: 'skipped', reason: 'frozen' });
  expect((await cluster.finish(rolloutStatus(db, prefix))).summaries).toMatchObject([{ state: 'held' }]);

  const result = await pipeline.apply('3', {}, { abortOpen: true, bypass: 'incident' });
  expect(result).toMatchObject({ state: 'promoted', rollout: { healthy: 1 } });
  // One for the start, and one for the promotion.
  expect(site.bypasses).toEqual(['incident', 'incident']);
  // Instances run the change long before the history has it.
  const lines = await cluster.finish(readChanges(db, prefix, { since: 0 }));
  expect(lines.filter(({ bypass }) => bypass !== null)).toMatchObject([
    { kind: 'rollout-started', bypass: 'incident' },
  ]);
});
