import { describe, expect, test } from 'vitest';
import { binOf, whyNoBuilds } from '../../support/harness/builds.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import type { Program } from '../../support/harness/program.ts';
import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { freePorts } from '../../support/ports.ts';
import { hasPython, isSettled, RestartingServer } from './restarting-server.ts';

const patienceMs = 120_000;
const flags = [
  ...'--prefix shop/ --env-from app.env --min-healthy 3s --health-interval 100ms --health-timeout 30s'.split(' '),
  ...['--timeout', '60s', '--reload', 'kill -HUP $SKERRY_COMMAND_PID'],
];

/** Starts one agent with a server for each `skerry` command. Undefined stands for this build. */
async function startFleet(bins: readonly (string | undefined)[]) {
  const region = cleanedUp(await Region.start({ nodes: 1, launcher: inThisProcess }));
  const db = await region.client();
  const write = (release: string, more = ''): Promise<unknown> =>
    db.set('shop/app.env', `RELEASE=${release}\nRELOADED_NUMBER=workers\n${more}`);
  await write('first');
  await db.set('shop/workers', '1');
  const servers = (await freePorts(bins.length)).map((port, index) => new RestartingServer(`web-${index}`, port));
  const env = { SKERRY_ENDPOINTS: region.nodes[0]?.clientUrl ?? '' };
  const agents = servers.map((server, index) => server.startAgent(flags, { env, bin: bins[index] }));
  const running = (release: string): RestartingServer[] =>
    servers.filter((server) => server.records('up').at(-1)?.env['RELEASE'] === release);
  const settle = (release: string): Promise<unknown> =>
    until(release, () => running(release).length === servers.length && agents.every(isSettled), patienceMs);
  await settle('first');
  return { db, servers, agents, write, running, settle };
}

function logging(agents: readonly Program[], pattern: RegExp): Program[] {
  return agents.filter(({ stderr }) => pattern.test(stderr));
}

describe.skipIf(!hasPython)('agents with commands (skipped without Python)', { timeout: 600_000 }, () => {
  test('stop a value that fails after its start, and a reload that crashes', async () => {
    const { db, servers, agents, write, running, settle } = await startFleet(Array.from({ length: 4 }));

    await write('worn', 'HEALTHY_SECONDS=4.2\n');
    await until('two unhealthy agents', () => logging(agents, /: unhealthy: /).length === 2, patienceMs);
    expect(running('worn')).toHaveLength(2);
    expect(logging(agents, /waiting .* web-\d.* became unhealthy after switching/)).toHaveLength(2);
    await write('fixed');
    await settle('fixed');

    await db.set('shop/workers', 'two');
    const heldBack = /waiting to try the stored version, which did not start/;
    await until('all agents to wait', () => logging(agents, heldBack).length === 4, patienceMs);
    expect(servers.flatMap((server) => server.records('signal'))).toHaveLength(1);
    expect(logging(agents, /waiting until one instance has survived the reload/).length).toBeGreaterThanOrEqual(3);

    await db.set('shop/workers', '2');
    await until('the reloads', () => logging(agents, /^\S+ reloaded$/m).length === 4, patienceMs);
    await settle('fixed');
  });

  // The test is skipped if the release cannot be built.
  test.skipIf(whyNoBuilds('0.8') !== null)(
    'of 0.8 pause for the harm that a newer agent reports, and take its fix',
    async () => {
      const old = await binOf('0.8');
      const { db, agents, write, running, settle } = await startFleet([undefined, old, old, old]);
      const olds = agents.slice(1);

      // The newer agent must be the first in the queue.
      for (const agent of olds) agent.signal('SIGSTOP');
      await write('worn', 'HEALTHY_SECONDS=4.2\n');
      await agents[0]?.prints('took a slot to restart');
      for (const agent of olds) agent.signal('SIGCONT');
      await until('two unhealthy agents', () => logging(agents, /: unhealthy: /).length === 2, patienceMs);
      expect(running('worn')).toHaveLength(2);
      await write('fixed');
      await settle('fixed');

      await db.set('shop/workers', '2');
      await until('the reloads', () => logging(agents, /^\S+ reloaded$/m).length === 4, patienceMs);
    },
  );
});
