import { utf8Encode } from '@skerry/base';
import { recordKey } from '@skerry/delivery-records';
import { startVirtualCluster } from '@skerry/testing/internal';
import { describe, expect, it, onTestFinished } from 'vitest';
import { by, keys, Scene } from '../testing/scene.ts';
import { obsoleteKeys } from './ending/cleanup.ts';
import { writeAbort } from './ending/endings.ts';
import type { AbortReason } from './records/reasons.ts';
import { addedSafeguards, combineSettings } from './decisions/safeguards.ts';
import type { RolloutSettings } from './records/settings.ts';
import { RolloutStore } from './records/store.ts';
import { findVerdicts, hashesOf } from './starting/verdicts.ts';

it('a report replaces only an earlier process of its own instance', () => {
  const scene = new Scene().report('a', { name: 'web-1' }).report('b', { name: 'web-2' });
  scene.report('c', { name: 'web-1', earlier: ['a', 'b', 'c'] });
  expect(scene.instances.map(({ process }) => process)).toEqual(['b', 'c']);
  expect([...scene.successors.keys()]).not.toContain('b');
});

it('a stage and its replacements prefer instances with a health check, whichever rollout it is', () => {
  for (const checked of ['a', 'b', 'c', 'd']) {
    const scene = new Scene();
    for (const process of ['a', 'b', 'c', 'd']) scene.report(process, { hasCheck: process === checked });
    expect(scene.chosen(1)).toEqual([checked]);
    expect(scene.report('first', { hasCheck: true }).select('first').stop('first').staff()).toEqual([checked]);
  }
});

describe('an earlier rollout', () => {
  type Values = Readonly<Record<string, string | null>>;
  const [first, second] = ['a'.repeat(40), 'b'.repeat(40)];
  const changesOf = (values: Values) =>
    Object.entries(values).map(([key, text]) => ({ key, value: text === null ? null : utf8Encode(text) }));
  const candidate = { a: 'bad', b: null };

  /** Each rollout has the same candidate. */
  function after(...rollouts: (readonly [ending: AbortReason | 'promoted', commit: string])[]): Scene {
    const scene = new Scene();
    for (const [index, [code, commit]] of rollouts.entries()) {
      const hashes = hashesOf(changesOf(candidate));
      scene.put(keys.summary(`e${index}`), { ...by, message: null, stages: [], keyCount: 2, commit, hashes });
      if (code === 'promoted') scene.put(keys.promotion(`e${index}`), by);
      else scene.put(keys.abort(`e${index}`), { ...by, reason: code, code });
    }
    return scene;
  }
  const verdicts = (scene: Scene, commit: string, values: Values = candidate) =>
    findVerdicts(scene, { changes: changesOf(values), commit });
  const blocks = (scene: Scene, commit: string): boolean => verdicts(scene, commit).some((one) => one.blocks);

  it.each([
    ['operator', true, true],
    ['instance-failed', false, true],
    ['gate-failed', false, true],
    ['deadline', false, false],
    ['gate-timeout', false, false],
    ['region-lost', false, false],
    ['reverted', false, false],
  ] as const)('that ended with %s blocks its own commit: %s, and a later one: %s', (code, own, later) => {
    expect([first, second].map((commit) => blocks(after([code, first]), commit))).toEqual([own, later]);
  });

  it('keeps its verdict after a retry that timed out, and loses it with a promotion', () => {
    expect(blocks(after(['operator', first], ['deadline', second]), second)).toBe(true);
    expect(blocks(after(['operator', first], ['promoted', second]), second)).toBe(false);
    expect(blocks(after(['gate-failed', first], ['gate-failed', second]), second)).toBe(false);
  });

  it.each(['operator', 'gate-failed'] as const)(
    'keeps the verdict %s, also after the cleanup, if a concurrent abort for a deadline replaces its abort',
    async (code) => {
      const cluster = await startVirtualCluster({ regions: { north: 1, south: 1 } });
      onTestFinished(() => cluster.close());
      const north = new RolloutStore(await cluster.connect('north'), 'shop/', {});
      const south = new RolloutStore(await cluster.connect('south'), 'shop/', {});
      await north.db.set(keys.start('e0'), JSON.stringify({ ...new Scene().rollout, id: 'e0' }));
      await cluster.converged();
      cluster.cut('north', 'south');
      expect(await writeAbort(north, 'e0', { code, reason: 'customers complain' })).toBe(true);
      await cluster.advance(10);
      expect(await writeAbort(south, 'e0', { code: 'deadline', reason: 'too slow' })).toBe(true);
      cluster.heal();
      await cluster.converged();
      expect((await north.db.get(keys.abort('e0'))).value).toContain('too slow');
      const scene = after(['deadline', first]);
      for await (const { key, value } of north.db.entries(recordKey('rollout', 'shop/')))
        if (key !== keys.start('e0')) scene.put(key, JSON.parse(value ?? ''));
      expect(verdicts(scene, second)).toMatchObject([{ code, blocks: true }]);
      expect(obsoleteKeys(scene, scene)).toEqual([]);
    },
  );

  it('is named, but does not block, if the candidate has only some of its values', () => {
    const scene = after(['operator', first]);
    expect(verdicts(scene, second, { a: 'bad' })).toMatchObject([{ keys: ['a'], blocks: false }]);
    expect(verdicts(scene, second, { ...candidate, c: 'new' })).toMatchObject([{ keys: ['a', 'b'], blocks: false }]);
    expect(verdicts(scene, second, { a: 'good' })).toEqual([]);
  });

  it('blocks a candidate that differs only in keys that no instance would run', () => {
    const isBlocked = (values: Values, run: readonly string[]): boolean | undefined =>
      findVerdicts(after(['operator', first]), {
        changes: changesOf(values),
        commit: second,
        isRun: (key) => run.includes(key),
      })[0]?.blocks;
    const larger = { ...candidate, c: 'new' };
    expect([['a', 'b'], [], ['a', 'c']].map((run) => isBlocked(larger, run))).toEqual([true, true, false]);
    expect([['a'], ['a', 'b'], []].map((run) => isBlocked({ a: 'bad', b: 'new' }, run))).toEqual([true, false, false]);
  });

  it('has a verdict as soon as an instance has failed, before any controller aborts it', () => {
    const hashes = hashesOf(changesOf(candidate));
    const scene = new Scene().put(keys.summary('r1'), {
      ...by,
      message: null,
      stages: [],
      keyCount: 2,
      commit: first,
      hashes,
    });
    scene.put(keys.failure('r1', 'web'), { name: 'web', process: 'p', region: 'north', reason: 'bad', afterMs: 1 });
    expect(blocks(scene, second)).toBe(true);
  });

  it('keeps its place in the order when a purge rewrites its summary', () => {
    const scene = after(['operator', first], ['promoted', second]);
    scene.put(keys.summary('e0'), { ...scene.summary('e0'), firstVersion: scene.version(keys.summary('e0')) });
    expect(scene.summaryIds).toEqual(['e1', 'e0', 'r1']);
  });
});

describe('a run that continues a rollout', () => {
  const lax: RolloutSettings = {
    stages: [{ percent: 100 }],
    bakeMs: 10,
    deadlineMs: 20,
    tolerate: { count: 2 },
    hasGate: false,
    hold: false,
    untested: 'warn',
    minInstances: 0,
  };
  const strict: RolloutSettings = {
    stages: [{ count: 1 }, { percent: 100 }],
    bakeMs: 50,
    deadlineMs: 60,
    tolerate: { percent: 0 },
    hasGate: true,
    hold: true,
    untested: 'refuse',
  };

  it('gets the stricter of each setting, whichever side has it', () => {
    expect([combineSettings(lax, strict), combineSettings(strict, lax)]).toEqual([strict, strict]);
    expect(addedSafeguards(lax, strict)).toEqual(['stages', 'bake', 'tolerate', 'gate', 'hold', 'untested']);
    expect(addedSafeguards(strict, strict)).toEqual([]);
  });

  it('is refused if neither of two values is stricter', () => {
    expect(combineSettings(strict, { ...strict, stages: [{ count: 2 }] })).toBe('--stages');
    expect(combineSettings(lax, { ...lax, tolerate: { percent: 10 } })).toBe('--tolerate');
  });
});
