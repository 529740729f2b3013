import { utf8Encode } from '@skerry/base';
import type { Client } from '@skerry/client';
import { bindConfig, followPrefix } from '@skerry/config';
import {
  abortRollout,
  forecastWarnings,
  parseStage,
  plan,
  promoteRollout,
  readChanges,
  rolloutStatus,
  runRollout,
  startRollout,
  type RepositoryApplyOptions,
  type RolloutChoices,
  type Stage,
} from '@skerry/delivery';
import { changeRuleInputOf, changeRuleOf, rolloutKeys, type ChangeRule } from '@skerry/delivery-records';
import { proxyOf, startVirtualCluster, startWallMs } from '@skerry/testing/internal';
import { describe, expect, it } from 'vitest';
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
    for (const rule of rules) await cluster.finish(db.setChangeRule(changeRuleInputOf(rule)));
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

it('under a global protection, neither an apply nor the node starts a rollout without a bypass', async () => {
  const site = await Site.running();
  const { pipeline } = site;
  await site.setRules(changeRuleOf({ kind: 'global', name: 'names', keys }));
  for (const options of [{}, { noStages: true }])
    await expect(pipeline.apply('2', {}, options)).rejects.toMatchObject({
      code: 'PROTECTED',
      details: [expect.stringMatching(/allows only global calls.*--bypass REASON/)],
    });
  site.hidesRules = true;
  expect(await pipeline.apply('2')).toMatchObject({ message: expect.stringContaining("regions: 'global'") });
  expect((await site.cluster.finish(rolloutStatus(site.db, prefix))).summaries).toEqual([]);
  site.hidesRules = false;
  expect(await pipeline.apply('2', {}, { bypass: 'incident' })).toMatchObject({ state: 'promoted' });
});

it('in every region, a global protection lets only global calls and a bypass change a name', async () => {
  const cluster = await startVirtualCluster({ regions: { a: 1, b: 1, c: 1 } });
  const [a, b] = [await cluster.connect('a'), await cluster.connect('b')];
  await cluster.finish(a.setChangeRule({ kind: 'global', name: 'names', keys: ['name/**'] }, { regions: 'all' }));
  await cluster.advance(100);
  const global = { regions: 'global' } as const;
  expect(await cluster.finish(a.swap('name/ana', '1', null, global))).toMatchObject({ outcome: 'applied' });
  expect(await cluster.finish(b.swap('name/ana', '2', null, global))).toMatchObject({ valid: false, value: '1' });
  const refusal = { code: 'PROTECTED', definite: true, details: { reason: 'not-global' } };
  const regional = { scope: 'region', regions: 'all' } as const;
  await expect(cluster.finish(b.swap('name/ana', '2', '1', regional))).rejects.toMatchObject(refusal);
  expect(await cluster.finish(b.swap('name/ana', '2', '1'))).toMatchObject({ outcome: 'applied' });
  await expect(cluster.finish(b.delete('name/ana'))).rejects.toMatchObject(refusal);
  expect(await cluster.finish(b.set('name/ana', '3', { bypass: 'ticket 7' }))).toMatchObject({ outcome: 'applied' });
  expect(await cluster.finish(b.delete('name/ana', global))).toMatchObject({ outcome: 'applied' });
});

it('a global protection that is set during a rollout refuses its promotion', async () => {
  const site = await Site.running();
  const { pipeline, cluster, db } = site;
  await pipeline.apply('2', { hold: true });
  await site.setRules(changeRuleOf({ kind: 'global', name: 'names', keys }));
  await expect(cluster.finish(promoteRollout(db, prefix))).rejects.toMatchObject({ details: { reason: 'not-global' } });
  expect(await site.stored()).toBe('1');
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

describe('a protection that fixes the stages', () => {
  const fixed = { kind: 'protection', name: 'prod', keys, stages: ['1', '50%'], minBakeMs: 1_000 } as const;
  const stagesOf = (text: string): Stage[] => text.split(',').flatMap((part) => parseStage(part) ?? []);
  const conforming = { stages: stagesOf('1,50%,100%'), bakeMs: 1_000 };
  const refusedFor = (reason: string): object => ({ code: 'PROTECTED', definite: true, details: { reason } });

  /** `switchMs` has the time of each activation after the instances' first. */
  async function startFleet(): Promise<{ readonly site: Site; readonly switchMs: number[] }> {
    const site = await Site.start();
    await site.pipeline.apply('1');
    const switchMs: number[] = [];
    const activate = (): void => void switchMs.push(site.cluster.nowMs);
    for (const instance of ['a', 'b', 'c', 'd'])
      followPrefix(site.db, { prefix, instance, health: () => true, activate });
    await site.cluster.run(1_500);
    await site.setRules(changeRuleOf(fixed));
    switchMs.length = 0;
    return { site, switchMs };
  }

  /** Stops the controller as soon as this stage has begun, and leaves the rollout open. */
  function interruptedAt(stage: number): RepositoryApplyOptions {
    const stop = new AbortController();
    return {
      signal: stop.signal,
      onEvent: (event) => void (event.kind === 'progress' && event.progress.stage === stage && stop.abort()),
    };
  }

  it('gives a target without stages the longest stages and bake time of all its protections', async () => {
    const { site, switchMs } = await startFleet();
    await site.cluster.finish(site.db.setChangeRule({ ...fixed, name: 'a-slower', stages: ['1'], minBakeMs: 2_000 }));
    const result = await site.pipeline.apply('2', { stages: undefined, bakeMs: undefined, deadlineMs: undefined });
    expect(result).toMatchObject({ state: 'promoted', rollout: { stages: ['1', '50%'] } });
    await site.cluster.run(500);
    const [firstMs = 0] = switchMs;
    expect(switchMs.slice(0, 4).map((ms) => Math.floor((ms - firstMs) / 2_000))).toEqual([0, 1, 2, 2]);
  });

  it('refuses other stages and a shorter bake time: in the plan, in the apply, and on the node', async () => {
    const { site, switchMs } = await startFleet();
    const conflicts: [RolloutChoices, string][] = [
      [{ stages: stagesOf('100%'), bakeMs: 1 }, 'begin with 1,50% (not 100%) and a bake time of at least 1s (not 1ms)'],
      ...['1', '1,100%', '1,50', '1,4,50%', `region:${site.db.home},1,50%`].map((text): [RolloutChoices, string] => [
        { ...conforming, stages: stagesOf(text) },
        `(not ${text})`,
      ]),
      [{ ...conforming, bakeMs: 999 }, '(not 999ms)'],
    ];
    for (const [choices, text] of conflicts) {
      const message = expect.stringContaining(text);
      site.hidesRules = false;
      expect(await site.pipeline.warnings('2', choices)).toEqual([[message]]);
      await expect(site.pipeline.apply('2', choices)).rejects.toMatchObject({ code: 'PROTECTED', details: [message] });
      // The node refuses the start even if the command has not seen the rule.
      site.hidesRules = true;
      expect(await site.pipeline.apply('2', choices)).toMatchObject({ reason: 'protected', message });
    }
    expect(switchMs).toEqual([]);

    site.hidesRules = false;
    await site.cluster.finish(site.db.setChangeRule({ ...fixed, name: 'other', stages: ['2'] }));
    expect(await site.pipeline.warnings('2', conforming)).toEqual([[expect.stringContaining('begin with both')]]);
    const bypassed = await site.pipeline.apply('2', { stages: stagesOf('100%') }, { bypass: 'incident' });
    expect(bypassed).toMatchObject({ state: 'promoted' });
  });

  it('allows a forced promotion only after the fixed stages have passed, or with a bypass', async () => {
    const { site } = await startFleet();
    const { pipeline, cluster, db } = site;
    const force = (bypass?: string) => cluster.finish(promoteRollout(db, prefix, { force: true, bypass }));
    const unpassed = [
      [conforming, 1],
      [conforming, 2],
      [{ ...conforming, stages: stagesOf('1,50%') }, 2],
    ] as const;
    for (const [at, [choices, stage]] of unpassed.entries()) {
      await pipeline.apply(`skips ${at}`, choices, interruptedAt(stage));
      await cluster.run(2_000);
      await expect(force()).rejects.toMatchObject(refusedFor('skipped-stage'));
      expect(await force('incident')).toMatchObject({ state: 'promoted' });
    }
    await pipeline.apply('third stage', conforming, interruptedAt(3));
    expect(await force()).toMatchObject({ state: 'promoted' });
    await pipeline.apply('held', { ...conforming, stages: stagesOf('1,50%'), hold: true });
    expect(await force()).toMatchObject({ state: 'promoted' });

    await site.setRules(changeRuleOf({ ...fixed, stages: [] }));
    await pipeline.apply('only a bake time', conforming, interruptedAt(1));
    await expect(force()).rejects.toMatchObject({ detail: expect.stringContaining('its first stage') });
  });

  it('lets no rollout that was held without instances reach later ones before one of them has baked it', async () => {
    const site = await Site.start();
    const { pipeline, cluster, db } = site;
    await site.setRules(changeRuleOf(fixed));
    expect(await pipeline.apply('1', { ...conforming, hold: true })).toMatchObject({ state: 'held' });
    const switchMs: number[] = [];
    for (const instance of ['a', 'b', 'c', 'd'])
      followPrefix(db, {
        prefix,
        instance,
        health: () => true,
        activate: ({ values }) => void (values.has('a') && switchMs.push(cluster.nowMs)),
      });
    await cluster.run(1_500);
    const forced = promoteRollout(db, prefix, { force: true });
    await expect(cluster.finish(forced)).rejects.toMatchObject(refusedFor('skipped-stage'));
    expect(await cluster.finish(promoteRollout(db, prefix))).toMatchObject({ state: 'promoted' });
    await cluster.run(500);
    const [firstMs = 0] = switchMs;
    expect(switchMs.slice(0, 4).map((ms) => ms - firstMs >= fixed.minBakeMs)).toEqual([false, true, true, true]);
  });

  it('lets neither a rollout with other stages continue, nor another candidate inherit the stages', async () => {
    const { site } = await startFleet();
    const { pipeline, cluster, db } = site;
    await pipeline.apply('2', { stages: stagesOf('1,100%') }, { ...interruptedAt(1), bypass: 'incident' });
    await expect(cluster.finish(runRollout(db, prefix))).rejects.toMatchObject({ code: 'PROTECTED' });
    expect((await cluster.finish(rolloutStatus(db, prefix))).summaries[0]).toMatchObject({ stage: 1 });
    site.hidesRules = true;
    await expect(cluster.finish(runRollout(db, prefix))).rejects.toMatchObject(refusedFor('stages'));
    await cluster.finish(abortRollout(db, prefix));

    const held = await pipeline.apply('3', { ...conforming, hold: true });
    const key = rolloutKeys(prefix).start(held?.rollout?.id ?? '');
    const edited = (await cluster.finish(db.get(key))).value?.replace('"value":"3"', '"value":"4"') ?? '';
    await expect(cluster.finish(db.set(key, edited))).rejects.toMatchObject(refusedFor('stages'));
  });

  it('refuses a new key that only the instances of another prefix would run, even with untested: warn', async () => {
    const site = await Site.start();
    const { cluster, db } = site;
    await site.setRules(changeRuleOf(fixed));
    const follow = () => followPrefix(db, { prefix: `${prefix}worker/`, instance: 'worker', activate: () => {} });
    const worker = follow();
    await cluster.run(1_500);
    const files = new Map([['worker/a', utf8Encode('1')]]);
    const planned = await cluster.finish(plan(db, files, { prefix }));
    const settings = { ...conforming, deadlineMs: 3_000, tolerate: { count: 0 }, hasGate: false, hold: false };
    const start = (given = planned) =>
      cluster.finish(startRollout(db, given, { settings: { ...settings, untested: 'warn', minInstances: 0 } }));
    await expect(start()).rejects.toMatchObject({ reason: 'nobody-selected' });

    // This instance passes the stages, but runs only the other key.
    const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;
    await cluster.finish(bindConfig(db, { prefix: `${prefix}web/`, schema, rollout: { prefix, instance: 'web' } }));
    await cluster.run(1_500);
    const both = await cluster.finish(plan(db, new Map([...files, ['web/a.json', utf8Encode('{}')]]), { prefix }));
    await expect(start(both)).rejects.toMatchObject({
      code: 'PROTECTED',
      message: expect.stringContaining('worker/a'),
    });
    await cluster.finish(worker.close());
    await start(both);
    follow();
    await cluster.run(1_500);
    await expect(cluster.finish(runRollout(db, prefix))).rejects.toMatchObject({
      ...refusedFor('skipped-stage'),
      detail: expect.stringContaining('must bake its new value'),
    });
  });

  /** Plans the file `app/shop/a` under a prefix, and starts its rollout, which accepts untested changes. */
  async function startUnder({ cluster, db }: Site, under: string, given: { rules?: [] } = {}) {
    const files = new Map([[`${prefix}shop/a`.slice(under.length), utf8Encode('1')]]);
    const planned = await cluster.finish(plan(db, files, { prefix: under }));
    const settings = { ...conforming, deadlineMs: 3_000, tolerate: { count: 0 }, hasGate: false, hold: false };
    const options = { settings: { ...settings, untested: 'warn', minInstances: 0 } } as const;
    return cluster.finish(startRollout(db, { ...planned, ...(given.rules && { rules: given.rules }) }, options));
  }

  it.each([
    [prefix, `${prefix}shop/`],
    [`${prefix}shop/`, prefix],
  ])('refuses a rollout of %s that instances under %s would get at once', async (own, other) => {
    const site = await Site.start();
    const { cluster, db } = site;
    await site.setRules(changeRuleOf(fixed));
    const follow = (under: string) =>
      followPrefix(db, { prefix: under, instance: under === own ? 'own' : 'other', activate: () => {} });
    follow(own);
    const outsider = follow(other);
    await cluster.run(1_500);
    const message = expect.stringContaining(`under ${other}`);
    await expect(startUnder(site, own)).rejects.toMatchObject({ code: 'PROTECTED', message });
    const files = new Map([[`${prefix}shop/a`.slice(own.length), utf8Encode('1')]]);
    const planned = await cluster.finish(plan(db, files, { prefix: own }));
    await expect(cluster.finish(forecastWarnings(db, planned, { settings: null }))).rejects.toMatchObject({ message });
    const detail = expect.stringContaining(`under "${other}"`);
    await expect(startUnder(site, own, { rules: [] })).rejects.toMatchObject({ ...refusedFor('stages'), detail });

    await cluster.finish(outsider.close());
    await startUnder(site, own);
    follow(other);
    await cluster.run(1_500);
    await expect(cluster.finish(runRollout(db, own))).rejects.toMatchObject({ ...refusedFor('skipped-stage'), detail });
    expect(await cluster.finish(runRollout(db, own, { bypass: 'incident' }))).toMatchObject({ state: 'promoted' });
  });

  it('ignores the instances of nested prefixes that read no changed key, and a plan names the others', async () => {
    const { site } = await startFleet();
    const { cluster, db, pipeline } = site;
    const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;
    followPrefix(db, { prefix: `${prefix}worker/`, instance: 'worker', activate: () => {} });
    await cluster.run(1_500);
    expect(await pipeline.warnings('2', conforming)).toEqual([[]]);
    expect(await pipeline.apply('2', conforming)).toMatchObject({ state: 'promoted' });

    await cluster.finish(bindConfig(db, { prefix, schema, rollout: { prefix: `${prefix}web/`, instance: 'web' } }));
    await cluster.run(1_500);
    expect(await pipeline.warnings('3', conforming)).toEqual([[expect.stringContaining('web (under app/web/)')]]);
  });

  it('names the other prefix when it refuses a nested one', async () => {
    const { site } = await startFleet();
    const { cluster, db } = site;
    const nested = `${prefix}shop/`;
    await expect(cluster.finish(plan(db, new Map(), { prefix: nested }))).rejects.toThrow('app/shop/ lies in app/,');
  });
});

it('a plan warns when no instance is healthy, and when a rollout or a target after it would run into a freeze', async () => {
  const site = await Site.running();
  const { pipeline, cluster, db } = site;
  pipeline.laterPrefixes = ['other/'];
  const slow = { bakeMs: 60_000, deadlineMs: 120_000 };
  const ofDirectory = async (): Promise<string[]> => {
    const planned = await plan(db, new Map([['a', utf8Encode('2')]]), { prefix });
    return forecastWarnings(db, planned, { settings: null, wallClock: () => site.wallMs });
  };
  await site.setRules({ ...site.freeze(50_000, 60_000), keys: ['**'] });
  const frozen = [expect.stringContaining('would run into the freeze "launch"')];
  expect([await pipeline.warnings('2'), await pipeline.warnings('2', slow)]).toEqual([
    [[], []],
    [frozen, frozen],
  ]);
  expect(await pipeline.warnings('1', slow)).toEqual([[], []]);

  await site.setRules();
  site.isHealthy = false;
  await cluster.run(20_000);
  const unhealthy = [expect.stringMatching(/^no instance .* is healthy \(web-1\).*--include-unhealthy/)];
  expect([await pipeline.warnings('2'), await cluster.finish(ofDirectory())]).toEqual([[unhealthy, []], unhealthy]);
  expect(await pipeline.warnings('1')).toEqual([[], []]);
});
