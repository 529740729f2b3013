import type { PrefixOverview } from '@skerry/delivery';
import { expect, test } from 'vitest';
import { calm, failure, running } from '../testing/overviews.ts';
import { concernsOf, type Fleet, type Scope, scopeOf, verdictOf } from './fleet.ts';

function fleetOf(prefixes: readonly Partial<PrefixOverview>[], scope: Scope = 'all', isComplete = true): Fleet {
  const rows = prefixes.map((fields) => ({ ...calm, ...fields }));
  return { state: 'known', scope, isComplete, prefixes: rows };
}

test('the console calls the cluster healthy only if it can see all application instances and none has a problem', () => {
  expect(verdictOf(fleetOf([{ rollout: running }])).heading).toBe('Cluster is healthy');
  const others: Fleet[] = [
    { state: 'checking' },
    { state: 'unknown', why: 'timeout' },
    fleetOf([{}], 'some'),
    fleetOf([{}], 'all', false),
    fleetOf([], 'none'),
    fleetOf([{ unhealthy: 1 }]),
    fleetOf([{ unknown: 1 }]),
    fleetOf([{ failedStarts: [{ name: 'web-1', reason: 'exited' }] }]),
    fleetOf([{ vanished: { count: 1, oldestMs: 1, latest: [] } }]),
    fleetOf([{ crashLooping: { count: 1, oldestMs: 1, latest: [] } }]),
    fleetOf([{ instances: 0 }]),
    fleetOf([{ rollout: { ...running, unattended: true } }]),
    fleetOf([{ rollout: { ...running, held: true, failure } }]),
  ];
  for (const fleet of others) expect(verdictOf(fleet).heading).not.toMatch(/cluster is healthy/i);
});

test('the console adds up problems by kind, and does not also count a failed rollout as lacking a controller', () => {
  const fleet = fleetOf([
    { unhealthy: 1, rollout: { ...running, unattended: true, failure } },
    { prefix: 'b/', unhealthy: 2 },
  ]);
  expect(concernsOf(fleet).map(({ title, prefixes }) => [title, ...prefixes.map(({ prefix }) => prefix)])).toEqual([
    ['3 unhealthy instances', 'b/', 'a/'],
    ['1 failed rollout that is still open', 'a/'],
  ]);
});

test('a token sees all instances only if it may read the empty prefix', () => {
  const scopeWith = (prefix: string, action: string): Scope =>
    scopeOf({ author: null, isOn: true, rules: [{ prefix, allow: [action] }] });
  const scopes = [scopeWith('', 'read'), scopeWith('a/', 'read'), scopeWith('', 'operate'), scopeOf(null)];
  expect(scopes).toEqual(['all', 'some', 'none', 'some']);
});
