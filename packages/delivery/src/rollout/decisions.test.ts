import { utf8Encode } from '@skerry/base';
import type { InstanceReport } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import { finishedIds, obsoleteKeys } from './cleanup.ts';
import { findObstacle, weighEvidence } from './evidence.ts';
import { controllerKeys, decodeValue, encodeValue, type StartRecord } from './formats.ts';
import { RolloutRecords } from './records.ts';
import { chooseStage, untestedKeys } from './selection.ts';
import { amountOf, parseStage, type Stage } from './settings.ts';
import { statusOf } from './status.ts';

const keys = controllerKeys('shop/');
const both = new Set(['north', 'south']);
const by = { author: null, timeMs: 1 };

/** A prefix with the open rollout `r1`, which changes `shop/a`. */
class Scene extends RolloutRecords {
  readonly rollout: StartRecord;
  #clock = 100;

  constructor(settings: Partial<StartRecord> = {}) {
    super('shop/');
    const changes = [{ key: 'shop/a', value: 'new', replaces: '050' }];
    const defaults = { bakeMs: 1, deadlineMs: 2, tolerate: { count: 0 }, hasGate: false, hold: false, message: null };
    this.rollout = {
      id: 'r1',
      changes,
      stages: [{ count: 1 }],
      region: 'north',
      recordVersion: null,
      ...defaults,
      ...settings,
    };
    this.put(keys.current, { id: 'r1' }).put(keys.start('r1'), this.rollout).summarize('r1');
  }

  put(key: string, value: unknown): this {
    this.take(key, { value: utf8Encode(JSON.stringify(value)), version: String(++this.#clock) });
    return this;
  }

  summarize(id: string): this {
    return this.put(keys.summary(id), { ...by, message: null, stages: ['1'], keyCount: 1 });
  }

  report(process: string, fields: Partial<InstanceReport> = {}): this {
    const reads = [{ key: 'shop/', prefix: true }];
    const report = {
      name: process,
      process,
      region: 'north',
      reads,
      version: 'v',
      rollout: null,
      state: 'healthy',
      reason: null,
    };
    return this.put(keys.report(process), { ...report, ...fields });
  }

  select(...processes: string[]): this {
    return this.put(keys.stage('r1', 1), { number: 1, processes, total: processes.length, leftOut: [] });
  }

  verdict(isOverdue = false, reachable: ReadonlySet<string> = both): string {
    return weighEvidence(this, { start: this.rollout, isOverdue, reachable }).kind;
  }
}

it('a failure that is known only from the report keeps its duration', () => {
  const scene = new Scene({ stages: [{ count: 1 }] }).select('n0');
  scene.report('n0', { rollout: 'r1', state: 'unhealthy', failedAfterMs: 30 });
  const verdict = weighEvidence(scene, { start: scene.rollout, isOverdue: false, reachable: null });
  expect(verdict).toMatchObject({ kind: 'failed', instance: { afterMs: 30 } });
});

describe('a stage', () => {
  const choose = (stage: Stage, reachable: ReadonlySet<string> = both) => {
    const scene = new Scene({ stages: [{ count: 1 }, stage] }).select('n0').report('n0', { rollout: 'r1' });
    for (const process of ['n1', 'n2']) scene.report(process);
    for (const process of ['s1', 's2']) scene.report(process, { region: 'south' });
    scene.report('sick', { state: 'unhealthy' }).report('back', { declines: 'r1' });
    scene.report('other', { reads: [{ key: 'shop/ab', prefix: false }] });
    return chooseStage(scene, { start: scene.rollout, number: 2, reachable });
  };

  it('adds healthy, affected instances until its rounded-up total runs the candidate', () => {
    expect(choose({ percent: 21 })).toMatchObject({ total: 5, processes: ['n0', expect.any(String)] });
    expect(choose({ count: 1 })).toMatchObject({ processes: ['n0'] });
    expect(choose({ region: 'south' })).toMatchObject({ processes: ['n0', 's1', 's2'] });
    expect(amountOf({ percent: 1.1 }, 3_000, Math.ceil)).toBe(33);
  });

  it('leaves out an unreachable region, and fails if it names one', () => {
    expect(choose({ percent: 100 }, new Set(['north']))).toMatchObject({ total: 3, leftOut: ['south'] });
    expect(choose({ region: 'south' }, new Set(['north']))).toContain('unreachable');
  });

  it('fails if nobody would run the candidate', () => {
    const scene = new Scene();
    expect(chooseStage(scene, { start: scene.rollout, number: 1, reachable: both })).toContain('selects nobody');
    expect(untestedKeys(scene.report('n1'), scene.rollout)).toEqual(['shop/a']);
  });

  it.each(['', '0', '0%', '101%', '-1', '1.5', '1e3', 'region:', 'north'])('cannot be %j', (text) => {
    expect(parseStage(text)).toBeNull();
  });
});

describe('evidence', () => {
  const onCandidate = { rollout: 'r1' };

  it('counts only a healthy report about this rollout', () => {
    for (const fields of [{}, { rollout: 'r0' }, { rollout: 'r1', state: 'baking' as const }]) {
      const scene = new Scene().select('a').report('a', fields);
      expect([scene.verdict(), scene.verdict(true)]).toEqual(['waiting', 'missing']);
    }
    expect(new Scene().select('a').report('a', onCandidate).verdict(true)).toBe('passed');
  });

  it('includes an instance that a concurrent controller selected', () => {
    const scene = new Scene().select('a').report('a', onCandidate).report('b');
    expect(scene.put(keys.selection('b'), { id: 'r1', stage: 1 }).verdict()).toBe('waiting');
  });

  it('does not trust the reports of a region that confirms no write', () => {
    const scene = new Scene().select('a').report('a', { ...onCandidate, region: 'south' });
    expect([false, true].map((isOverdue) => scene.verdict(isOverdue, new Set(['north'])))).toEqual([
      'waiting',
      'missing',
    ]);
  });

  it('tolerates some instances that disappear, but neither all of them nor a failure', () => {
    const scene = (percent: number) => new Scene({ tolerate: { percent } }).select('a', 'b');
    expect(scene(50).report('a', onCandidate).verdict()).toBe('passed');
    expect(scene(49).report('a', onCandidate).verdict()).toBe('missing');
    expect(scene(100).verdict()).toBe('missing');
    const failure = { name: 'b', process: 'b', region: 'north', reason: '502', afterMs: 4 };
    expect(scene(100).report('a', onCandidate).put(keys.failure('r1', 'b'), failure).verdict()).toBe('failed');
  });
});

it.each([
  ['south', 'old', '050', undefined],
  ['south', 'new', '060', undefined],
  ['south', 'fix', '060', 'hotfix'],
  ['south', 'older', '040', 'lag'],
  ['south', null, '', 'lag'],
  ['north', null, '', 'hotfix'],
])('in %s, the value %s at version %s is the obstacle %s', (region, value, version, kind) => {
  const scene = new Scene();
  const values = new Map(value === null ? [] : [['shop/a', { value: utf8Encode(value), version }]]);
  expect(findObstacle(scene, scene.rollout, { region, values })?.kind).toBe(kind);
});

it('a candidate keeps bytes that are not UTF-8, and a byte-order mark', () => {
  for (const bytes of [Uint8Array.of(0xff, 0, 0x80), Uint8Array.of(0xef, 0xbb, 0xbf, 0x61), new Uint8Array()])
    expect(decodeValue({ key: 'k', replaces: null, ...encodeValue(bytes) })).toEqual(bytes);
});

it('a start that cannot be decoded is no open rollout, and does not break the status', () => {
  const scene = new Scene({ changes: [{ key: 'shop/a', value: '%', encoding: 'base64', replaces: null }] });
  expect(statusOf(scene, { regions: null, showSecrets: false }).open).toBeNull();
});

describe('the cleanup', () => {
  it('keeps the start while an instance waits for the promoted keys', () => {
    const scene = new Scene().put(keys.promotion('r1'), by).report('a', { rollout: 'r1' });
    expect(finishedIds(scene, scene)).toEqual([]);
    expect(finishedIds(scene.report('a'), scene)).toEqual(['r1']);
  });

  it('keeps both endings of a rollout, so that the status shows a concurrent abort', () => {
    const scene = new Scene()
      .select('a')
      .put(keys.promotion('r1'), by)
      .put(keys.abort('r1'), { ...by, reason: 'stop' });
    scene.put(keys.undo('r1'), []).take(keys.start('r1'), null);
    expect(obsoleteKeys(scene, scene)).toEqual([keys.stage('r1', 1)]);
    const { summaries } = statusOf(scene, { regions: null, showSecrets: false });
    expect(summaries).toMatchObject([{ state: 'promoted', abort: { reason: 'stop' } }]);
  });

  it('keeps the last 20 summaries, and the selections of live instances', () => {
    const scene = new Scene().report('live');
    for (let count = 2; count <= 22; count++) scene.summarize(`r${count}`);
    for (const process of ['live', 'gone']) scene.put(keys.selection(process), { id: 'r2', stage: 1 });
    expect(obsoleteKeys(scene, scene)).toEqual([keys.summary('r2'), keys.selection('gone')]);
  });
});
