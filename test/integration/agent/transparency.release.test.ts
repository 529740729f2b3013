import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, constants, openSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Client } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { outputOf } from '../../support/harness/program.ts';
import { Region } from '../../support/harness/region.ts';
import { freePorts } from '../../support/ports.ts';
import { python } from './restarting-server.ts';
import { canProbe, ProbeHost } from './transparency.ts';

const hasActivator = spawnSync('systemd-socket-activate', ['--version']).status === 0;

async function startHost(): Promise<{ readonly host: ProbeHost; readonly db: Client; readonly endpoint: string }> {
  const region = cleanedUp(await Region.start({ nodes: 1, launcher: inThisProcess }));
  const [db, endpoint] = [await region.client(), region.nodes[0]?.clientUrl ?? ''];
  return { host: new ProbeHost(db, endpoint, 'shop/'), db, endpoint };
}

// The tests are skipped without Linux or Python.
describe.skipIf(!canProbe)('an agent with a command', () => {
  test.each(['socket', 'pipe'])('delivers changes and stops while nobody reads the %s of its log', async (kind) => {
    const { host } = await startHost();
    execFileSync('mkfifo', [join(host.root, 'log')]);
    const reader = openSync(join(host.root, 'log'), constants.O_RDONLY | constants.O_NONBLOCK);
    onTestFinished(() => closeSync(reader));
    const agent = await host.startWithStalledLog(kind === 'pipe' ? '2>log' : '');
    agent.signal('SIGTERM');
    await agent.until('the exit', () => agent.child.exitCode !== null);
    expect((await agent.ended).code).toBe(0);
  });

  test('passes a second stop signal on, and exits with the status of the command', async () => {
    const { host } = await startHost();
    const script = 'trap "echo draining" TERM; trap "exit 9" INT; echo up; while :; do sleep 0.05; done';
    const agent = await host.start(['--stop-timeout', '5m', '--', 'sh', '-c', script]);
    await agent.prints('up\n');
    agent.signal('SIGTERM');
    await agent.prints('draining');
    agent.signal('SIGINT');
    expect((await agent.ended).code).toBe(9);
  });

  // The test is skipped without systemd's tools.
  test.skipIf(!hasActivator)('passes a socket from systemd to each start, with all variables', async () => {
    const { host, db } = await startHost();
    const [port = 0] = await freePorts(1);
    const server = `
import os, socket
assert os.environ["LISTEN_PID"] == str(os.getpid())
listener = socket.socket(fileno=3)
while True:
    connection, _ = listener.accept()
    connection.recv(65536)
    connection.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n" + os.environ["app.mode"].encode())
    connection.close()`;
    await db.set('shop/app.env', 'app.mode=one');
    const wrapper = ['systemd-socket-activate', '--listen', `127.0.0.1:${port}`];
    const agent = await host.start(['--env-from', 'app.env', '--', python, '-S', '-c', server], { wrapper });
    await agent.prints('Listening on');
    const mode = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/`)).text();
    expect(await mode()).toBe('one');
    await db.set('shop/app.env', 'app.mode=two');
    await agent.prints('to restart it');
    await agent.prints('killed by SIGTERM');
    expect(await mode()).toBe('two');
  });

  test('says in its log and its report that it runs an old cache, after all keys were deleted', async () => {
    const { host, db, endpoint } = await startHost();
    await db.set('shop/flag', 'first');
    const once = `--prefix shop/ --endpoint ${endpoint} --dir earlier --cache cache --once --timeout 5m`;
    await outputOf(startAgent(once.split(' '), { cwd: host.root }));
    const savedAt = new Date(Date.now() - 3.5 * 86_400_000);
    utimesSync(join(host.root, 'cache/stored-version'), savedAt, savedAt);
    await db.delete('shop/flag');
    const agent = host.run(['--cache', 'cache', '--', 'sleep', '600']);
    const truth = /running the version from the cache \(.*, 3 days old .*\), because Skerry has no keys for it/;
    await agent.until('the status', () => truth.test(agent.stderr));
    const reports = async (): Promise<string> =>
      (await db.list(rolloutKeys('shop/').report(''))).entries.map(({ value }) => String(value)).join();
    await agent.until('the report', async () => truth.test(await reports()));
    expect(agent.stderr).not.toMatch(/is not started|: healthy/);
  });
});
