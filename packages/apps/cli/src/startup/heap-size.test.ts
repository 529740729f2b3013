import { expect, test } from 'vitest';
import { fitHeapToMemoryLimit, type RestartableProcess } from './heap-size.ts';

const gibibyte = 2 ** 30;
const argv = ['/bin/node', 'skerry.cjs', 'server'];

/** Returns the arguments of `execve`, or null if the node does not restart. */
function restartOf(changes: Partial<RestartableProcess>, limitBytes = 2 * gibibyte): object | null {
  let restart: object | null = null;
  const self: RestartableProcess = {
    platform: 'linux',
    execPath: '/bin/node',
    argv0: 'node',
    execArgv: [],
    argv,
    env: {},
    execve: (file, args, env) => void (restart = { file, args, env }),
    ...changes,
  };
  fitHeapToMemoryLimit(self, () => ({ limitBytes, heapBytes: gibibyte }));
  return restart;
}

test('the restart for a smaller heap passes the environment explicitly', () => {
  const env = { SKERRY_BOOTSTRAP_TOKEN: 'secret', SKERRY_TLS_KEY: 'n1-key.pem', PATH: '/bin' };
  expect(restartOf({ env })).toMatchObject({ env });
});

test('the restart keeps the options of Node.js apart from the arguments of the command', () => {
  const heap = ['--max-old-space-size=720', '--max-semi-space-size=16'];
  expect(restartOf({ execArgv: ['--use-openssl-ca'], argv: [...argv, '--config', '/dev/fd/63'] })).toMatchObject({
    file: '/bin/node',
    args: ['node', ...heap, '--use-openssl-ca', '--', ...argv.slice(1), '--config', '/dev/fd/63'],
  });
});

test.each<[string, Partial<RestartableProcess>]>([
  ['without execve', { execve: undefined }],
  ['on macOS', { platform: 'darwin' }],
  ['a second time', { execArgv: ['--max-old-space-size=720'] }],
  ['if NODE_OPTIONS sets the heap', { env: { NODE_OPTIONS: '--max-old-space-size=720' } }],
  ['with an IPC channel', { channel: {} }],
  ['if a flag names a descriptor that would close', { argv: [...argv, '--config=/dev/fd/3'] }],
  ['if a variable names a descriptor that would close', { env: { SKERRY_TLS_KEY: '/proc/self/fd/11' } }],
])('a node does not restart %s', (_, changes) => {
  expect(restartOf(changes)).toBeNull();
});

test('a node whose heap fits does not restart', () => {
  expect(restartOf({}, 8 * gibibyte)).toBeNull();
});
