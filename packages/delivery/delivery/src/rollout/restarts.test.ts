import type { InstanceReport } from '@skerry/delivery-records';
import { describe, expect, it } from 'vitest';
import { by, keys, Scene } from '../testing/scene.ts';
import { backlogOf, backlogText } from './decisions/backlog.ts';
import { Deadlines } from './decisions/deadlines.ts';
import { weighEvidence } from './decisions/evidence.ts';
import { aftermathOf } from './status/outcome.ts';

type Fields = Partial<InstanceReport>;

const idle: Fields = { hasCheck: true, maxUnavailable: 1, restartMs: 50 };
const queued: Fields = { ...idle, waiting: 'slot' };
const restarting: Fields = { ...idle, state: 'baking', hasSlot: true };
const onCandidate = { rollout: 'r1' };

/** A stage with a deadline of 100 ms. The function returns its fault at a time, after the instances have sent these reports. */
function stageOf(...selected: string[]): (nowMs: number, reports?: Record<string, Fields | 'stop'>) => string | null {
  const scene = new Scene({ deadlineMs: 100 }).select(...selected);
  const deadlines = new Deadlines({ bakeMs: 10, deadlineMs: 100, noticeMs: 5, callMs: 50 });
  return (nowMs, reports = {}) => {
    for (const [process, fields] of Object.entries(reports))
      if (fields === 'stop') scene.stop(process);
      else scene.report(process, fields);
    const { situation } = scene;
    deadlines.observe(situation.members, scene.instances, nowMs);
    const verdict = weighEvidence(situation, { isOverdue: (member) => deadlines.isOverdue(member, nowMs) });
    return 'fault' in verdict ? verdict.fault.reason : null;
  };
}

describe('a stage whose instances restart', () => {
  it("counts an instance's deadline from its slot, and adds its time to restart", () => {
    const faultAt = stageOf('a', 'b');
    expect([
      faultAt(0, { a: { ...restarting, ...onCandidate }, b: queued }),
      faultAt(140, { a: { ...idle, ...onCandidate } }),
      faultAt(200, { b: { ...restarting, ...onCandidate } }),
      faultAt(349),
      faultAt(350),
    ]).toEqual([
      ...Array(4).fill(null),
      'b failed: it did not report healthy within the deadline of 100 ms, plus 50 ms to restart',
    ]);
  });

  it('waits while instances outside the stage advance, and fails when none has for the longest restart in the fleet', () => {
    const faultAt = stageOf('a');
    const slow = { restartMs: 200 };
    expect([
      faultAt(0, { a: queued, x: restarting, y: { ...queued, ...slow } }),
      faultAt(290, { x: idle, y: { ...restarting, ...slow } }),
      faultAt(589),
      faultAt(590),
    ]).toEqual([
      ...Array(3).fill(null),
      'a failed: no waiting instance advanced for 300 ms (restarting: y; waiting for a slot to restart: a)',
    ]);
  });

  it.each(['a', 'x'])('is not kept open by the instance %s if that keeps restarting', (name) => {
    const faultAt = stageOf('a');
    faultAt(0, { a: queued });
    const faults = [100, 200, 300, 400, 600].map(
      (nowMs) => faultAt(nowMs - 1, { [name]: queued }) ?? faultAt(nowMs, { [name]: restarting }),
    );
    expect(faults.map((fault) => fault !== null)).toEqual([false, false, false, false, true]);
  });

  it('waits longer for the replacement of its only instance while that is making its first start', () => {
    const faultAt = stageOf('a');
    faultAt(0, { a: 'stop', b: { ...idle, state: 'baking', starting: true } });
    expect([faultAt(149), faultAt(150)]).toEqual([null, expect.stringContaining('none took their place')]);
  });

  it('selects the instances that are restarting for an earlier change, but not one that has never started', () => {
    const scene = new Scene({ stages: [{ percent: 100 }] }).report('queued', queued).report('restarting', restarting);
    scene.report('returning', { ...queued, state: 'baking', rollout: 'r0', declines: 'r0' });
    scene.report('new', { ...idle, state: 'baking', starting: true });
    expect(scene.chosen(1)).toEqual(['queued', 'restarting', 'returning']);
  });
});

it('after an abort, an instance is returning if it knows of the abort and waits for a slot or is starting', () => {
  const left = { declines: 'r1' };
  const reports: Record<string, Fields> = {
    queued: { ...queued, ...onCandidate, ...left, state: 'baking' },
    stopping: { ...restarting, ...onCandidate, ...left, state: 'unhealthy' },
    starting: { ...restarting, ...left, starting: true },
    unlimited: { hasCheck: true, restartMs: 50, ...left, state: 'baking' },
    spared: { ...queued, ...left },
    unaware: { ...restarting, ...onCandidate },
    broken: { ...idle, ...left, state: 'unhealthy', reason: 'it did not start' },
  };
  const scene = new Scene().select(...Object.keys(reports)).put(keys.abort('r1'), { ...by, reason: 'stop' });
  for (const [process, fields] of Object.entries(reports)) scene.report(process, fields);
  expect(aftermathOf(scene.situation)).toMatchObject({
    returned: ['spared'],
    returning: ['queued', 'starting', 'stopping', 'unlimited'],
    stuck: [{ name: 'unaware' }, { name: 'broken' }],
    unknown: [],
  });
});

it('the backlog names the reachable instances that do not run the stored version yet, with their reasons', () => {
  const scene = new Scene().report('done', idle).report('far', { ...queued, region: 'west' });
  scene.report('canary', { ...restarting, ...onCandidate }).report('next', { ...queued, forCandidate: true });
  scene.report('old', { ...queued, name: 'b' }).report('b', { ...queued, earlier: ['old'] });
  scene
    .report('a', queued)
    .report('c', restarting)
    .report('d', { ...idle, waiting: 'failure' });
  scene.report('e', { ...queued, ...onCandidate, declines: 'r1' });
  scene.put(keys.report('f'), { ...scene.instance('a'), name: 'f', process: 'f', waiting: 'window' });
  expect(backlogText(backlogOf(scene.reports.values(), scene.reachable))).toBe(
    '6 instances do not run the stored version yet (waiting because the stored version failed to start: d; restarting: c; ' +
      'waiting for a slot to leave a candidate: e; waiting for a slot to restart: a, b; waiting (window): f)',
  );
});
