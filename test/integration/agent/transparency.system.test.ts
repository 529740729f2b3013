import { expect, test } from 'vitest';
import { cleanedUp, killedAtEnd } from '../../support/harness/cleanup.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { Program } from '../../support/harness/program.ts';
import { Region } from '../../support/harness/region.ts';
import { canProbe, floodIn, floodLines, inheritedBy, probe, ProbeHost } from './transparency.ts';

// The test is skipped without Linux or Python.
test.skipIf(!canProbe)(
  'a command inherits the same as without the agent, gets its signals, and loses no output while the log is stalled',
  async () => {
    const region = cleanedUp(await Region.start({ nodes: 1, launcher: inThisProcess }));
    const [db, endpoint] = [await region.client(), region.nodes[0]?.clientUrl ?? ''];
    const host = new ProbeHost(db, endpoint, 'shop/');
    // Like systemd, the wrapper names the process that it becomes.
    const script = 'umask 027; LISTEN_PID=$$ WATCHDOG_PID=$$ exec "$@" 3</ 4>>out 9</dev/null';
    const wrapper = ['sh', '-c', script, 'sh'];
    const env = { LISTEN_FDS: '2', NOTIFY_SOCKET: '@notify', LC_ALL: 'C.UTF-8' };
    const direct = await inheritedBy(killedAtEnd(new Program([...wrapper, ...probe], { cwd: host.root, env })));
    expect(Object.keys(direct.descriptors)).toEqual(expect.arrayContaining(['3', '4', '9']));

    const agent = await host.start(['--stop-signal', 'WINCH', '--', ...probe], { wrapper, env });
    const added = { SKERRY_DIR: expect.any(String), SKERRY_COMMAND_ID: expect.any(String) };
    expect(await inheritedBy(agent)).toEqual({ ...direct, env: { ...direct.env, ...added } });
    await agent.prints('only with NotifyAccess=all');
    await agent.prints('started the command');
    for (const name of 'HUP USR1 USR2 TTIN TTOU TSTP CONT ALRM VTALRM PROF URG IO PWR ABRT XCPU'.split(' ')) {
      agent.signal(`SIG${name}` as NodeJS.Signals);
      await agent.until(name, () => agent.stdout.includes(`SIG${name}\n`));
    }
    agent.signal('SIGWINCH');
    expect(await agent.ended).toMatchObject({ code: 3, stderr: expect.stringContaining('stopped with exit code 3') });

    const stalled = await new ProbeHost(db, endpoint, 'cart/').startWithStalledLog();
    stalled.child.stderr?.resume();
    await stalled.prints('flooded');
    stalled.signal('SIGTERM');
    const { code, stderr } = await stalled.ended;
    expect([code, stderr.match(/Z switched to /g)?.length]).toEqual([0, 3]);
    expect(floodIn(stderr)).toEqual([...Array(floodLines).keys()]);
  },
);
