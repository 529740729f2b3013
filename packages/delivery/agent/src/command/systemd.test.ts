import { expect, test } from 'vitest';
import { readdress, systemdWarnings } from './systemd.ts';

const own = String(process.pid);

test('a command gets no shell unless a variable for sockets or a watchdog names the agent', () => {
  const invocation = { words: ['app'], env: { LISTEN_PID: `${own}0`, SYSTEMD_EXEC_PID: own } };
  expect(readdress(invocation)).toEqual({ ...invocation, warnings: [] });
});

test('sockets that do not reach the command have a warning', () => {
  const env = { LISTEN_PID: own, LISTEN_FDS: '2' };
  expect(systemdWarnings(env, [4, 3])).toEqual([]);
  expect(systemdWarnings(env, [3, 5])).toEqual([expect.stringContaining('cannot pass descriptor 4')]);
  expect(systemdWarnings({ ...env, LISTEN_PID: `${own}0` }, [3, 4])).toEqual([expect.stringContaining('with exec')]);
});
