import type { InstanceReport } from '@skerry/delivery-records';
import { describe, expect, it } from 'vitest';
import { by, keys, layeredIn, Scene } from '../../testing/scene.ts';
import { abandonment } from '../starting/abandoned.ts';
import { Deadlines } from './deadlines.ts';
import type { StartRecord } from '../records/formats.ts';
import { confirmedChanges, findGaps, reachableChanges, untestedFault, type Outsider } from './gaps.ts';
import { aftermathOf } from '../status/outcome.ts';
import { namesakesOf } from './selection.ts';
import { statusOf } from '../status/status.ts';

const onCandidate = { rollout: 'r1' };
const changing = (...names: string[]) => names.map((name) => ({ key: `shop/${name}`, value: 'new', replaces: '050' }));

/** Two instances in each region. North overrides `timeout`. */
function layered(settings: Partial<StartRecord>): Scene {
  const scene = new Scene(settings).storing({ 'shop/default/timeout': '1', 'shop/north/timeout': '2' });
  for (const process of ['n1', 'n2']) scene.report(process, { ...layeredIn('north') });
  for (const process of ['s1', 's2']) scene.report(process, { ...layeredIn('south') });
  return scene;
}

const regionsOf = (processes: readonly string[]) => processes.map((process) => process[0]).join('');

function gapsOf(scene: Scene, outsiders: Outsider[] = [], tested = confirmedChanges) {
  return findGaps(scene.situation, { effects: scene.effects, outsiders }, tested(scene.situation, scene.effects));
}

describe('the selection of instances that read layered prefixes', () => {
  it('never chooses or counts an instance whose override hides the change', () => {
    const scene = layered({ changes: changing('default/timeout'), stages: [{ percent: 100 }] });
    expect(scene.choose(1)).toMatchObject({ total: 2 });
    expect(scene.chosen(1)).toEqual(['s1', 's2']);
  });

  it('prefers instances that would run changed keys which are still untested', () => {
    for (const id of ['a', 'b', 'c', 'd', 'e', 'f']) {
      const changes = changing('north/limit', 'south/limit');
      expect(regionsOf(layered({ id, changes, stages: [{ count: 2 }, { percent: 100 }] }).chosen(1))).toBe('ns');
    }
  });

  it('adds an instance for each changed key that is still untested, but only in the last stage', () => {
    const changes = changing('north/limit', 'south/limit');
    expect(layered({ changes, stages: [{ count: 1 }, { count: 3 }] }).chosen(1)).toHaveLength(1);
    expect(regionsOf(layered({ changes }).chosen(1))).toBe('ns');
    expect(regionsOf(layered({ changes, stages: [{ region: 'north' }] }).chosen(1))).toBe('nns');
  });

  it('passes a stage with no instances if every instance in it overrides the changed key', () => {
    const scene = layered({ changes: changing('default/timeout') }).storing({ 'shop/south/timeout': '3' });
    expect([scene.chosen(1), scene.select().verdict(), gapsOf(scene).keys]).toEqual([[], 'passed', []]);
    const stages = [{ region: 'north' }, { percent: 100 }];
    expect(layered({ changes: changing('default/timeout'), stages }).chosen(1)).toEqual([]);
  });

  it('replaces an instance that reports being unaffected with an instance that reads other layers', () => {
    const scene = layered({ changes: changing('default/limit') }).select('s1');
    scene.report('s2', { ...layeredIn('south') });
    scene.report('s1', { ...onCandidate, ...layeredIn('south'), runs: '' });
    expect([scene.staff(), scene.weigh().tally]).toEqual([
      ['n2'],
      expect.objectContaining({ selected: 1, healthy: 0 }),
    ]);
  });
});

describe('a changed key that no instance has tested', () => {
  const changes = changing('north/limit', 'south/limit', 'west/limit');
  const tested = () =>
    layered({ changes, tolerate: { count: 1 } })
      .select('n1')
      .report('n1', { ...onCandidate, ...layeredIn('north'), runs: '1' });

  it('is reported with the instances that read it if their region is unreachable, but not if no instance reads it', () => {
    const scene = Object.assign(tested(), { reachable: new Set(['north']) });
    const instances = ['s1', 's2'].map((name) => ({ name, region: 'south', prefix: 'shop/', why: 'unreachable' }));
    expect([scene.staff(), gapsOf(scene)]).toEqual([[], { keys: ['shop/south/limit'], instances }]);
    expect(gapsOf(scene, [], reachableChanges).keys).toEqual(['shop/south/limit']);
    expect(gapsOf(tested(), [], reachableChanges).keys).toEqual([]);
  });

  it('stops a rollout whose setting is `refuse`', () => {
    const gaps = gapsOf(Object.assign(tested(), { reachable: new Set(['north']) }));
    expect([untestedFault('warn', gaps), untestedFault('refuse', gaps)?.code]).toEqual([null, 'untested']);
  });

  it('is not reported in advance if the instances that read it are merely still starting', () => {
    const scene = tested();
    for (const process of ['s1', 's2']) scene.report(process, { ...layeredIn('south'), state: 'baking' });
    expect([gapsOf(scene, [], reachableChanges).keys, gapsOf(scene).keys]).toEqual([[], ['shop/south/limit']]);
  });

  it('is reported if the only instance that was selected for it disappeared while running the candidate', () => {
    const scene = tested();
    expect(scene.staff()).toEqual(['s2']);
    for (const process of ['s1', 's2']) scene.take(keys.report(process), null);
    expect(scene.verdict()).toBe('passed');
    expect(gapsOf(scene)).toMatchObject({ keys: ['shop/south/limit'], instances: [{ name: 's2', why: 'gone' }] });
  });

  it('is not the only reason to refuse a rollout: an affected instance that registered under another prefix is one too', () => {
    const scene = new Scene().select('a').report('a', onCandidate);
    const gaps = gapsOf(scene, [
      { prefix: 'shop/prod/', report: { ...(scene.instance('a') as InstanceReport), name: 'b' } },
    ]);
    expect(gaps).toMatchObject({ keys: [], instances: [{ name: 'b', prefix: 'shop/prod/', why: 'other-prefix' }] });
    expect([untestedFault('warn', gaps), untestedFault('refuse', gaps)?.code]).toEqual([null, 'untested']);
  });
});

it("a healthy report counts only if it confirms the controller's latest request for a health check", () => {
  const weigh = (fields: Partial<InstanceReport>, isOverdue = false) =>
    new Scene().select('a').report('a', fields).weigh({ nonce: 'c2', isOverdue }).kind;
  expect(weigh({ ...onCandidate, confirms: ['c1'] })).toBe('unconfirmed');
  expect(weigh(onCandidate, true)).toBe('missing');
  expect(weigh({ ...onCandidate, confirms: ['c1', 'c2'] })).toBe('passed');
});

describe('a selected instance that stops cleanly', () => {
  it('is replaced once, by the most recently started instance', () => {
    const scene = new Scene().select('a').report('old', { sinceMs: 5 }).report('new', { sinceMs: 9 });
    scene.report('older', { sinceMs: 1 }).stop('a');
    expect([scene.staff(), scene.staff(), scene.verdict()]).toEqual([['new'], [], 'waiting']);
    expect(scene.report('new', onCandidate).verdict(true)).toBe('passed');
  });

  it('is replaced only by an instance of the same region if the stage names a region', () => {
    const scene = new Scene({ stages: [{ region: 'north' }, { percent: 100 }] }).select('a').stop('a');
    expect(scene.report('s1', { region: 'south' }).staff()).toEqual([]);
    expect(scene.report('n1').staff()).toEqual(['n1']);
  });

  it('makes the stage smaller if there is no replacement, but a stage with no instances left does not pass', () => {
    const scene = new Scene().select('a', 'b').report('a', onCandidate).stop('b');
    expect(scene.verdict(true)).toBe('passed');
    expect([scene.stop('a').verdict(), scene.verdict(true)]).toEqual(['waiting', 'missing']);
  });

  it.each([
    [1, 3],
    [2, 4],
    [5, 10],
  ])('fails a stage of %i after more than %i replacements', (size, allowed) => {
    const processes = Array.from({ length: size }, (_, index) => `p${index}`);
    const scene = new Scene().select(...processes);
    for (const process of processes) scene.report(process, onCandidate);
    let last = 'p0';
    for (let count = 1; count <= allowed; count++) {
      [last = ''] = scene.stop(last).report(`new${count}`).staff();
      expect(scene.verdict()).toBe('waiting');
    }
    expect(scene.stop(last).weigh()).toMatchObject({ kind: 'missing', fault: { code: 'too-many-stops' } });
  });

  it('still fails the stage if it had stored a failure', () => {
    const failure = { name: 'b', process: 'b', region: 'north', reason: '502', afterMs: 4 };
    const scene = new Scene().select('a', 'b').report('a', onCandidate).stop('b');
    expect(scene.put(keys.failure('r1', 'b'), failure).verdict()).toBe('failed');
  });
});

it("each instance's deadline starts when it is selected, and an instance that was unhealthy gets the bake time in addition once it recovers", () => {
  const deadlines = new Deadlines({ bakeMs: 10, deadlineMs: 100, noticeMs: 5, callMs: 50 });
  const scene = new Scene().select('first').report('first');
  const overdueAt = (nowMs: number) => {
    const { members } = scene.situation;
    deadlines.observe(members, scene.instances, nowMs);
    return members.filter((member) => deadlines.isOverdue(member, nowMs)).map(({ name }) => name);
  };
  overdueAt(0);
  for (const process of ['sick', 'cured'])
    scene
      .put(keys.selection(process), { id: 'r1', stage: 1, unhealthy: true })
      .report(process, { ...onCandidate, state: 'baking', ...(process === 'sick' && { recovering: true }) });
  expect([50, 100, 150, 160].map(overdueAt)).toEqual([[], ['first'], ['first', 'sick'], ['first', 'sick', 'cured']]);
  scene.take(keys.report('first'), null);
  expect([200, 205].map((nowMs) => overdueAt(nowMs).includes('first'))).toEqual([false, true]);
});

describe('an instance that has failed over', () => {
  const failedOver = (settings: Partial<StartRecord> = {}) =>
    new Scene(settings)
      .report('before', { name: 'web', region: 'west' })
      .report('after', { name: 'web', region: 'west', via: 'south', earlier: ['before'] });

  it('is selected through the region that serves it, also by a stage that names its home', () => {
    expect(failedOver({ stages: [{ region: 'west' }] }).choose(1)).toMatchObject({ processes: ['after'], leftOut: [] });
  });

  it('fails the stage if it was selected before the failover', () => {
    expect(failedOver().select('before').weigh({ isOverdue: true })).toMatchObject({ fault: { code: 'region-lost' } });
  });

  it('appears once in the status, while an instance that reported only through the lost region appears as unknown', () => {
    const regions = ['north', 'south', 'west'].map((region) => ({ region, state: region === 'west' ? 'down' : 'up' }));
    const scene = failedOver().report('stale', { region: 'west' });
    const { groups = [] } = statusOf(scene, { regions: regions as never, showSecrets: false }).regions.at(-1) ?? {};
    expect(groups).toMatchObject([
      { via: 'south', unknown: false, instances: [{ process: 'after' }] },
      { via: null, unknown: true, instances: [{ process: 'stale' }] },
    ]);
  });
});

it('a stage selects an instance that has failed over, and ignores its old report in the lost region', () => {
  const scene = new Scene().report('a', { name: 'web', region: 'west' });
  scene.report('b', { name: 'web', region: 'west', via: 'south' });
  expect([namesakesOf(scene, scene.reachable).length, namesakesOf(scene, null).length]).toEqual([0, 2]);
  expect(scene.choose(1)).toMatchObject({ processes: ['b'], leftOut: [] });
});

it('a stage prefers the newest report of an instance that keeps crashing, even before its first check', () => {
  const scene = new Scene({ includeUnhealthy: true });
  for (const process of ['a', 'b', 'c']) scene.report(process, { name: 'web', state: 'unhealthy' });
  expect(scene.report('d', { name: 'web', state: 'baking' }).chosen(1)).toEqual(['d']);
});

it('a rollout with no healthy instance needs includeUnhealthy, which selects unhealthy instances first', () => {
  const sick = (settings: Partial<StartRecord>) => new Scene(settings).report('sick', { state: 'unhealthy' });
  expect(sick({}).choose(1)).toMatchObject({ reason: expect.stringContaining('--include-unhealthy') });
  expect(sick({ includeUnhealthy: true }).report('a').report('b').report('c').chosen(1)).toEqual(['sick']);
  expect(
    sick({ includeUnhealthy: true, stages: [{ percent: 100 }] })
      .report('a')
      .chosen(1),
  ).toEqual(['a', 'sick']);
});

it('after an abort, an instance counts as reverted only once it has reported healthy on the stored values', () => {
  const left = { declines: 'r1' };
  const scene = new Scene().select('back', 'wedged', 'running', 'outdated', 'checking', 'gone', 'far', 'stopped');
  scene.put(keys.abort('r1'), { ...by, reason: 'stop' }).stop('stopped');
  scene.report('back', left).report('wedged', { ...left, state: 'unhealthy', reason: 'the reload failed' });
  scene
    .report('running', onCandidate)
    .report('outdated')
    .report('checking', { ...left, state: 'baking' });
  expect(aftermathOf(scene.report('far', { ...left, region: 'west' }).situation)).toEqual({
    returned: ['back'],
    returning: [],
    stuck: [
      { name: 'wedged', reason: 'the reload failed' },
      { name: 'running', reason: 'it still runs the change' },
    ],
    unknown: ['checking', 'far', 'gone', 'outdated'],
    cutOff: ['west'],
  });
});

describe('the next apply', () => {
  const attended = (region = 'north') =>
    new Scene({ deadlineMs: 60_000 }).put(keys.attendance('r1'), { region }).select('a');
  const codeAfter = (scene: Scene, afterMs = 60_000) =>
    abandonment(scene, scene.rollout, { reachable: scene.reachable, nowMs: scene.clockMs + afterMs })?.code;

  it("aborts a rollout whose controller has disappeared, but only after the rollout's deadline", () => {
    expect([codeAfter(attended(), 59_000), codeAfter(attended())]).toEqual([undefined, 'unattended']);
  });

  it.each([
    ['has a heartbeat', attended().put(keys.heartbeat('r1', 'c'), {})],
    ['is held', attended().put(keys.held('r1'), {})],
    ['has its controller in an unreachable region', attended('west')],
  ])('spares a rollout that %s, until an instance fails', (_, scene) => {
    expect(codeAfter(scene)).toBeUndefined();
    scene.put(keys.failure('r1', 'a'), { name: 'a', process: 'a', region: 'north', reason: '502', afterMs: 4 });
    expect(codeAfter(scene, 0)).toBe('instance-failed');
  });
});
