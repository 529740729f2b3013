import { expect, test } from 'vitest';
import { spreadOf } from '../lib/statistics.ts';
import { electionTrial, type ElectionSettings } from './election-trial.ts';

const trials = 60;
const wide: ElectionSettings = { timeoutMsMin: 150, timeoutMsMax: 300, preVote: true };

function timesOf(settings: ElectionSettings): number[] {
  return Array.from(
    { length: trials },
    (_, seed) => electionTrial(settings, seed).electedMs ?? Number.POSITIVE_INFINITY,
  );
}

test('no leader is elected before the minimum election timeout has passed since the last heartbeat', () => {
  // The crash is at most half the least timeout after it.
  for (const ms of timesOf(wide)) expect(ms).toBeGreaterThan(75);
});

test('every trial elects a leader whose log has all committed entries', () => {
  const winners = Array.from({ length: trials }, (_, seed) => electionTrial(wide, seed).winner);
  expect(new Set(winners)).toEqual(new Set(['s2', 's3']));
});

test('without pre-vote, equal timeouts more than double the median election time of randomized ones', () => {
  const plain = { ...wide, preVote: false };
  const equal = timesOf({ ...plain, timeoutMsMax: 150 });
  expect(spreadOf(equal).median).toBeGreaterThan(2 * spreadOf(timesOf(plain)).median);
});

test('an election needs a pre-vote round and a vote round, and the same seed reproduces it', () => {
  const first = electionTrial(wide, 5);
  // The pre-vote and the vote each send four requests (one to the crashed server) and need two responses.
  expect(first.messages).toBeGreaterThanOrEqual(2 * (4 + 2));
  expect(electionTrial(wide, 5)).toEqual(first);
  expect(electionTrial({ ...wide, preVote: false }, 5).messages).toBeLessThan(first.messages);
});
