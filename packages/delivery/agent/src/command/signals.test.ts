import { expect, test } from 'vitest';
import { isCleanStop, signalRolesOf, signalWarnings } from './signals.ts';

test.each<[NodeJS.Signals, NodeJS.Signals[]]>([
  ['SIGWINCH', ['SIGWINCH']],
  ['SIGIOT', ['SIGABRT']],
  ['SIGQUIT', []],
  ['SIGHUP', []],
  ['SIGUSR2', []],
  ['SIGKILL', []],
  ['SIGPIPE', []],
])('the stop signal %s adds %j to the signals that stop the agent', (stopSignal, added) => {
  const { stopping, forwarded } = signalRolesOf(stopSignal);
  expect(stopping.toSorted()).toEqual(['SIGINT', 'SIGQUIT', 'SIGTERM', ...added].toSorted());
  expect(forwarded).toEqual(expect.arrayContaining(['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGTTIN']));
  expect(forwarded.filter((name) => /^SIG(IOT|KILL|CHLD|PIPE)$/.test(name) || stopping.includes(name))).toEqual([]);
});

test('a stop signal that cannot stop the agent has a warning', () => {
  expect([signalWarnings('SIGPIPE').length, signalWarnings('SIGWINCH').length]).toEqual([1, 0]);
});

test('a death by a signal to stop is clean, but an error or a kill after the timeout is not', () => {
  expect([0, 130, 143, 1, 137].map((status) => isCleanStop(status, 'SIGINT'))).toEqual([
    true,
    true,
    true,
    false,
    false,
  ]);
});
