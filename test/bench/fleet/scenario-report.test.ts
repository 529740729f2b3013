import { expect, test } from 'vitest';
import type { Figure } from '../figures.ts';
import type { Circumstances } from '../lib/machine.ts';
import { mergeRecords, type ScenarioRecord, type Setup } from './records.ts';
import { scenarioFigures, scenarioProblems, scenarioSections } from './scenario-report.ts';
import { scenarios, type Metrics } from './scenarios.ts';

const run = { command: 'bench', commit: 'abc', startedAt: 'today', changed: false, loadBefore: 0 } as Circumstances;

/** A string stands for a round that failed. */
function recordOf(
  setup: Pick<Setup, 'scenario'> & Partial<Setup>,
  system: string,
  rounds: readonly (Metrics | string)[],
): ScenarioRecord {
  const turns = rounds.map((result, index) => ({
    system,
    round: index + 1,
    ...(typeof result === 'string' ? { error: result } : { result }),
  }));
  return { setup: { ...scenarios[setup.scenario], nodes: 3, ...setup }, system, description: system, run, turns };
}

function figureOf(records: readonly ScenarioRecord[], id: string): Figure<string> | undefined {
  return scenarioFigures(records).find((figure) => figure.id === id);
}

test('lost leases miss their target also if etcd lost none', () => {
  const records = [
    recordOf({ scenario: 'pause' }, 'skerry', [{ lost: 30 }, { lost: 0 }, { lost: 50 }]),
    recordOf({ scenario: 'pause' }, 'etcd', [{ lost: 0 }, { lost: 0 }, { lost: 10 }]),
  ];
  expect(figureOf(records, 'pause-lost')).toMatchObject({ value: 5, verdict: 'missed' });
});

test('one round with a lost lease misses a target of none', () => {
  const records = [recordOf({ scenario: 'killed-leader' }, 'skerry', [{ lost: 0 }, { lost: 2 }, { lost: 0 }])];
  expect(figureOf(records, 'killed-leader-lost')?.verdict).toBe('missed');
});

test('neither a smaller run nor a run with a failed round meets a target', () => {
  const small = recordOf({ scenario: 'expiry', instances: 100 }, 'skerry', [{ turnMs: 1 }]);
  const failed = recordOf({ scenario: 'expiry' }, 'skerry', [{ turnMs: 1 }, 'too slow']);
  for (const record of [small, failed]) expect(figureOf([record], 'expiry-turn')?.verdict).toBe('not measured');
  expect(scenarioProblems([small, failed])).toEqual([expect.stringContaining('too slow')]);
});

test('the capacity is the largest fleet that lost no lease', () => {
  const records = [
    recordOf({ scenario: 'capacity', instances: 7_000 }, 'skerry', [{ joined: 7_000, lost: 0 }]),
    recordOf({ scenario: 'capacity', instances: 10_000 }, 'skerry', [{ joined: 10_000, lost: 1 }]),
  ];
  expect(figureOf(records, 'capacity')).toMatchObject({ value: 7_000, verdict: 'missed' });
});

test('a rerun replaces only its own system, and the page shows both systems', () => {
  const saved = ['skerry', 'etcd'].map((system) => recordOf({ scenario: 'recovery' }, system, [{ backSeconds: 17 }]));
  const merged = mergeRecords(saved, [recordOf({ scenario: 'recovery' }, 'skerry', [{ backSeconds: 30 }])]);
  expect(scenarioSections(merged).join('\n')).toMatch(/\| 30 s +\| 17 s +\| ≤ 25 s, \*\*missed\*\* /);
});

test('a ratio needs both systems from the same run', () => {
  const ours = recordOf({ scenario: 'empty' }, 'skerry', [{ serverCpu: 1 }]);
  const theirs = recordOf({ scenario: 'empty' }, 'etcd', [{ serverCpu: 2 }]);
  expect(figureOf([ours, theirs], 'idle-vs-etcd')).toMatchObject({ value: 0.5, verdict: 'reach' });
  const earlier = { ...theirs, run: { ...run, startedAt: 'yesterday' } };
  expect(figureOf([ours, earlier], 'idle-vs-etcd')?.verdict).toBe('not measured');
});
