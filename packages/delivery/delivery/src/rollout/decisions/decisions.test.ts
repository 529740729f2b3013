import { utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { by, keys, Scene } from '../../testing/scene.ts';
import { finishedIds, obsoleteKeys } from '../ending/cleanup.ts';
import { decodeValue, encodeValue } from '../records/formats.ts';
import { findObstacle } from './obstacles.ts';
import { amountOf, parseStage, type Stage } from '../records/settings.ts';
import { changesOf, statusOf, summaryOf } from '../status/status.ts';

it("a failure that is known only from an instance's status report includes the time until the failure", () => {
  const scene = new Scene({ stages: [{ count: 1 }] }).select('n0');
  scene.report('n0', { rollout: 'r1', state: 'unhealthy', failedAfterMs: 30 });
  expect(scene.weigh()).toMatchObject({ kind: 'failed', fault: { instance: { afterMs: 30 } } });
});

describe('a rollout stage', () => {
  const choose = (stage: Stage, reachable = new Set(['north', 'south'])) => {
    const scene = new Scene({ stages: [{ count: 1 }, stage] }).select('n0').report('n0', { rollout: 'r1' });
    for (const process of ['n1', 'n2']) scene.report(process);
    for (const process of ['s1', 's2']) scene.report(process, { region: 'south' });
    scene.report('sick', { state: 'unhealthy' }).report('back', { declines: 'r1' });
    scene.report('other', { reads: [{ key: 'shop/ab', prefix: false }] });
    return Object.assign(scene, { reachable }).choose(2);
  };

  it('selects healthy instances that the change affects until it reaches its size, and rounds a percentage up', () => {
    expect(choose({ percent: 21 })).toMatchObject({ total: 5, processes: ['n0', expect.any(String)] });
    expect(choose({ count: 1 })).toMatchObject({ processes: ['n0'] });
    expect(choose({ region: 'south' })).toMatchObject({ processes: ['n0', 's1', 's2'] });
    expect(amountOf({ percent: 1.1 }, 3_000, Math.ceil)).toBe(33);
  });

  it('omits an unreachable region, but fails if the stage names that region', () => {
    expect(choose({ percent: 100 }, new Set(['north']))).toMatchObject({ total: 3, leftOut: ['south'] });
    expect(choose({ region: 'south' }, new Set(['north']))).toMatchObject({ code: 'region-unreachable' });
    expect(choose({ count: 1 }, new Set(['elsewhere']))).toMatchObject({
      reason: expect.stringContaining('--no-stages'),
    });
  });

  it('fails if no instance would run the candidate', () => {
    const scene = new Scene();
    const refusal = (cause: string) => ({ code: 'nobody-selected', reason: expect.stringContaining(cause) });
    expect(scene.choose(1)).toEqual(refusal('no instance is registered under shop/'));
    scene.report('other', { reads: [{ key: 'shop/b', prefix: false }] });
    expect(scene.choose(1)).toEqual(refusal('no instance of shop/ reads a changed key'));
  });

  it.each(['', '0', '0%', '101%', '-1', '1.5', '1e3', 'region:', 'north'])('cannot be %j', (text) => {
    expect(parseStage(text)).toBeNull();
  });
});

describe('the verdict on a stage', () => {
  const onCandidate = { rollout: 'r1' };

  it('counts an instance only if it reports healthy on this rollout', () => {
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
    scene.reachable = new Set(['north']);
    expect([scene.verdict(), scene.verdict(true)]).toEqual(['waiting', 'missing']);
  });

  it('tolerates the allowed share of vanished instances, but never the loss of all instances or a reported failure', () => {
    const scene = (percent: number) => new Scene({ tolerate: { percent } }).select('a', 'b');
    expect(scene(50).report('a', onCandidate).verdict()).toBe('passed');
    expect(scene(49).report('a', onCandidate).verdict(true)).toBe('missing');
    expect(scene(100).verdict(true)).toBe('missing');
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

it('a start record that cannot be decoded does not count as an open rollout, and does not break the status', () => {
  const scene = new Scene({ changes: [{ key: 'shop/a', value: '%', encoding: 'base64', replaces: null }] });
  expect(statusOf(scene, { regions: null, showSecrets: false }).open).toBeNull();
});

it('a promotion record from version 0.4 has the reason "unknown", because it does not say whether it was forced', () => {
  const reasonOf = (fields: object) =>
    summaryOf(new Scene().put(keys.promotion('r1'), { ...by, ...fields }), 'r1')?.reason;
  expect([{}, { forced: false }, { forced: true }].map(reasonOf)).toEqual(['unknown', 'passed', 'forced']);
});

describe('the cleanup of rollout records', () => {
  it('keeps the start record while an instance has not yet received the promoted values', () => {
    const scene = new Scene().put(keys.promotion('r1'), by).report('a', { rollout: 'r1' });
    expect(finishedIds(scene, scene)).toEqual([]);
    expect(finishedIds(scene.report('a'), scene)).toEqual(['r1']);
  });

  it('keeps both the promotion and the abort of a rollout, so that the status shows a concurrent abort', () => {
    const scene = new Scene()
      .select('a')
      .put(keys.promotion('r1'), by)
      .put(keys.abort('r1'), { ...by, reason: 'stop' });
    scene.put(keys.undo('r1'), []).take(keys.start('r1'), null);
    expect(obsoleteKeys(scene, scene)).toEqual([keys.stage('r1', 1), keys.selection('a')]);
    const { summaries } = statusOf(scene, { regions: null, showSecrets: false });
    expect(summaries).toMatchObject([{ state: 'promoted', abort: { reason: 'stop' } }]);
  });

  /** Ends the rollout, and leaves its archive and the value that it replaced. */
  const end = (scene: Scene, id: string, { ending = 'promotion', size = 1, secret = false } = {}) => {
    const change = {
      key: 'shop/a',
      value: secret ? null : 'new',
      replaces: '050',
      ...(secret && { secret, omitted: true }),
    };
    scene.summarize(id).take(keys.start(id), null);
    scene.put(ending === 'abort' ? keys.abort(id) : keys.promotion(id), { ...by, reason: 'stop' });
    scene.put(keys.archive(id), { changes: [change] }).put(keys.undo(id), []);
    return scene.put(keys.replaced(id, 0), 'x'.repeat(size));
  };

  it('keeps the changed values of older rollouts only up to a total size, and always keeps those of the last promotion', () => {
    const scene = new Scene();
    for (const id of ['r1', 'r2', 'r3', 'r4']) end(scene, id, { size: 300_000 });
    end(scene, 'r5', { ending: 'abort', size: 600_000 });
    const values = (id: string) => [keys.archive(id), keys.undo(id), keys.replaced(id, 0)];
    expect(obsoleteKeys(scene, scene)).toEqual([...values('r1'), ...values('r2'), keys.undo('r5')]);
    expect(changesOf(scene, 'r3', false)).toMatchObject([{ action: 'update', to: utf8Encode('new'), omitted: false }]);
  });

  it('keeps the previous value of a secret only for the last promotion', () => {
    const scene = end(end(new Scene(), 'r1', { secret: true }), 'r2', { secret: true });
    expect(obsoleteKeys(scene, scene)).toEqual([keys.replaced('r1', 0)]);
    expect(changesOf(scene, 'r2', true)).toMatchObject([{ action: 'update', from: null, to: null, omitted: true }]);
  });

  it('deletes the stop notices of an ended rollout, and no others', () => {
    const scene = new Scene().stop('a');
    scene.put(keys.stopped('idle'), { name: 'idle', process: 'idle', region: 'north', rollout: null });
    expect(obsoleteKeys(scene, scene)).toEqual([]);
    expect(obsoleteKeys(end(scene, 'r1'), scene)).toEqual([keys.stopped('a')]);
  });

  it('keeps the last 20 summaries, and the selections of live instances', () => {
    const scene = new Scene().report('live');
    for (let count = 2; count <= 22; count++) scene.summarize(`r${count}`);
    for (const process of ['live', 'gone']) scene.put(keys.selection(process), { id: 'r2', stage: 1 });
    expect(obsoleteKeys(scene, scene)).toEqual([keys.summary('r2'), keys.selection('gone')]);
  });
});
