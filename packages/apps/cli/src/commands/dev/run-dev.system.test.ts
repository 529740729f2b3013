import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { freeBasePort } from '../../../../../../test/support/ports.ts';
import {
  processStartTime,
  isAlive,
  readDevState,
  writeDevState,
  type DevState,
} from '../../shared/cluster/dev-state.ts';
import { runCli } from '../../program.ts';
import { fakeCommand, fakePrograms, temporaryFolder, until } from '../../testing/fake-node.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { sendControlRequest, type ControlAnswer, type ControlRequest } from './control.ts';
import { runDev, serverArguments, type DevParts } from './run-dev.ts';
import { findNatsServer } from './nats.ts';

const basePort = await freeBasePort();

function options(dataDir: string): Parameters<typeof runDev>[0] {
  return { sizes: [1, 1], link: 'direct', partitions: 1, dataDir, basePort, json: true };
}

function parts(program: string): DevParts {
  return {
    launch: () => () => fakeCommand(program),
    isReady: () => Promise.resolve(true),
    askMembers: () => Promise.resolve([]),
  };
}

function pidsOf(state: DevState | null): number[] {
  return (state?.regions ?? []).flatMap((region) => region.nodes.flatMap((node) => node.pid ?? []));
}

describe('skerry dev', () => {
  test('prints one JSON line when ready, obeys chaos commands, and leaves nothing behind when interrupted', async () => {
    using folder = temporaryFolder();
    const terminal = testTerminal();
    const run = runDev(options(folder.path), terminal, parts(fakePrograms.obedient));
    await until(() => terminal.printed() !== '');
    expect(terminal.printed().trimEnd().split('\n')).toHaveLength(1);
    expect(JSON.parse(terminal.printed())).toMatchObject({
      ready: true,
      regions: [{ name: 'region-1' }, { name: 'region-2' }],
    });

    const pids = pidsOf(readDevState(folder.path));
    expect(pids).toHaveLength(2);
    const other = testTerminal();
    expect(await runCli(['chaos', 'kill', 'region-2-1', '--data', folder.path], other)).toBe(0);
    expect(isAlive(pids[1]!)).toBe(false);
    expect(await runCli(['chaos', 'kill', 'region-2-1', '--data', folder.path], other)).toBe(2);
    expect(other.errors()).toBe('skerry: region-2-1 is not running\n');
    // The fake nodes never respond, so there is nothing to wait for.
    expect(await runCli(['chaos', 'restart', 'region-2-1', '--no-wait', '--data', folder.path], other)).toBe(0);

    const pidsAfter = pidsOf(readDevState(folder.path));
    terminal.interrupt();
    expect(await run).toBe(0);
    expect(pidsAfter.some(isAlive)).toBe(false);
    expect(readDevState(folder.path)).toBeNull();
    expect(terminal.errors()).toBe('');
  });

  test('sets the cluster version only if all regions are new', async () => {
    using folder = temporaryFolder();
    const flagsOfSecondRegion = async (dataDir: string): Promise<string> => {
      const terminal = testTerminal();
      const program = `console.log(process.argv.slice(1).join(' ')); ${fakePrograms.obedient}`;
      const run = runDev(options(dataDir), terminal, parts(program));
      const log = (): string => readFileSync(join(dataDir, 'region-2-1.log'), 'utf8');
      await until(() => terminal.printed() !== '' && log().includes('\n'));
      terminal.interrupt();
      await run;
      return log().split('\n')[0]!;
    };
    expect(await flagsOfSecondRegion(join(folder.path, 'new'))).toBe('--new-region --cluster-version 0.9');
    mkdirSync(join(folder.path, 'old', 'region-1-1'), { recursive: true });
    expect(await flagsOfSecondRegion(join(folder.path, 'old'))).toBe('--new-region');
  });

  test('refuses a data directory that was created with another --base-port, and names that port', async () => {
    using folder = temporaryFolder();
    const first = testTerminal();
    const run = runDev(options(folder.path), first, parts(fakePrograms.obedient));
    await until(() => first.printed() !== '');
    first.interrupt();
    await run;
    for (const name of ['region-1-1', 'region-2-1']) mkdirSync(join(folder.path, name), { recursive: true });
    const moved = { ...options(folder.path), basePort: await freeBasePort() };
    await expect(runDev(moved, testTerminal(), parts(fakePrograms.obedient))).rejects.toThrow(
      `--base-port ${basePort}`,
    );
  });

  test('restricts its data directory, logs and state file to their owner, including those of an earlier run', async () => {
    using folder = temporaryFolder();
    chmodSync(folder.path, 0o755);
    writeFileSync(join(folder.path, 'region-1-1.log'), 'an earlier run', { mode: 0o644 });
    const terminal = testTerminal();
    const run = runDev(options(folder.path), terminal, parts(fakePrograms.obedient));
    await until(() => terminal.printed() !== '');
    const modes = readdirSync(folder.path).map((name) => [name, statSync(join(folder.path, name)).mode & 0o777]);
    expect(Object.fromEntries(modes)).toEqual({
      'base-port': 0o600,
      'dev.json': 0o600,
      'region-1-1.log': 0o600,
      'region-2-1.log': 0o600,
    });
    expect(statSync(folder.path).mode & 0o777).toBe(0o700);
    terminal.interrupt();
    await run;
  });

  test('does not start a second cluster in a data directory that is in use', async () => {
    using folder = temporaryFolder();
    const first = testTerminal();
    const run = runDev(options(folder.path), first, parts(fakePrograms.obedient));
    await until(() => first.printed() !== '');
    // Simulate another supervisor process by writing the parent's process id.
    const state = readDevState(folder.path)!;
    writeDevState(folder.path, { ...state, pid: process.ppid, born: processStartTime(process.ppid)! });
    await expect(runDev(options(folder.path), testTerminal(), parts(fakePrograms.obedient))).rejects.toThrow(
      'is already running in',
    );
    writeDevState(folder.path, state);
    first.interrupt();
    await run;
  });

  test('names the ports that are taken', async () => {
    using folder = temporaryFolder();
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const busy = runDev(
      { ...options(folder.path), sizes: [1], basePort: port - 110 },
      testTerminal(),
      parts(fakePrograms.obedient),
    );
    await expect(busy).rejects.toThrow(new RegExp(`ports? ${port}\\b.* in use`));
    server.close();
  });

  test('fails with the end of the log when a region cannot start', async () => {
    using folder = temporaryFolder();
    const terminal = testTerminal();
    const run = runDev(options(folder.path), terminal, {
      ...parts(fakePrograms.broken),
      isReady: () => Promise.resolve(false),
    });
    await expect(run).rejects.toThrow(
      /region-[12] cannot elect a leader: region-[12]-1 exited during startup\.[^]*no such luck/,
    );
    expect(terminal.errors()).toMatch(/region-[12]-1 exited with code 65; its log is/);
  });

  // Needs /proc.
  test.runIf(process.platform === 'linux')(
    'kills the paused nodes that a killed supervisor left behind, and no other process',
    async () => {
      using folder = temporaryFolder();
      const idle = 'setInterval(() => {}, 1e6)';
      const node = spawn(process.execPath, ['-e', idle, 'server', 'region-1-1', `${folder.path}/region-1-1`], {
        stdio: 'ignore',
      });
      const stranger = spawn(process.execPath, ['-e', idle], { stdio: 'ignore' });
      const deadSupervisor = spawn(process.execPath, ['-e', '0'], { stdio: 'ignore' });
      await Promise.all([once(node, 'spawn'), once(stranger, 'spawn'), once(deadSupervisor, 'exit')]);
      const nodeState = (name: string, pid: number | undefined): DevState['regions'][number]['nodes'][number] => ({
        name,
        client: '',
        admin: '',
        state: 'paused',
        pid: pid ?? null,
        log: `${folder.path}/${name}.log`,
      });
      writeDevState(folder.path, {
        format: 1,
        pid: deadSupervisor.pid!,
        control: { url: '', token: '' },
        regions: [
          { name: 'region-1', nodes: [nodeState('region-1-1', node.pid), nodeState('region-1-2', stranger.pid)] },
        ],
      });

      const terminal = testTerminal();
      const gone = once(node, 'exit');
      const run = runDev({ ...options(folder.path), json: false }, terminal, parts(fakePrograms.obedient));
      await gone;
      await until(() => terminal.printed() !== '');
      expect(terminal.errors()).toContain('Killed processes left over from an earlier run: region-1-1\n');
      expect(terminal.printed()).toContain('region-2-1');
      expect(isAlive(stranger.pid!)).toBe(true);
      stranger.kill('SIGKILL');
      terminal.interrupt();
      await run;
    },
  );

  test('is not ready before each node has a link to every other region', async () => {
    using folder = temporaryFolder();
    const terminal = testTerminal();
    const asked: string[] = [];
    let up = false;
    const run = runDev({ ...options(folder.path), sizes: [1, 1, 1] }, terminal, {
      ...parts(fakePrograms.obedient),
      isReady: async (node, linkCount) => {
        asked.push(`${node.name} ${linkCount}`);
        return up;
      },
    });
    await until(() => asked.length > 6);
    expect(terminal.printed()).toBe('');
    expect(new Set(asked)).toEqual(new Set(['region-1-1 2', 'region-2-1 2', 'region-3-1 2']));
    up = true;
    await until(() => terminal.printed() !== '');
    terminal.interrupt();
    await run;
  });

  test('adds nodes, keeps them across a restart, and removes an added node only if it is not a member', async () => {
    using folder = temporaryFolder();
    const members = new Set(['region-1-1', 'region-1-2']);
    const launched: string[] = [];
    const given: DevParts = {
      ...parts(fakePrograms.obedient),
      launch: (regions, dev) => (node) => {
        launched.push(`${node.name} ${serverArguments(node, regions, dev).includes('--join')}`);
        mkdirSync(node.dataDir, { recursive: true });
        return fakeCommand(fakePrograms.obedient);
      },
      askMembers: () => Promise.resolve([...members]),
    };
    const start = async (): Promise<() => Promise<unknown>> => {
      const terminal = testTerminal();
      const run = runDev({ ...options(folder.path), sizes: [1] }, terminal, given);
      await until(() => terminal.printed() !== '');
      return () => {
        terminal.interrupt();
        return run;
      };
    };
    const order = (words: ControlRequest): Promise<ControlAnswer> =>
      sendControlRequest(readDevState(folder.path)!, words);
    const end = await start();
    // Two concurrent requests each get their own node.
    const both = await Promise.all([1, 2].map(() => order({ action: 'add', region: 'region-1' })));
    expect(both.map(({ started }) => started)).toEqual(
      [2, 3].map((n) => ({
        node: `region-1-${n}`,
        peerUrl: `ws://127.0.0.1:${basePort + 101 + 10 * n}`,
        clientUrl: `ws://127.0.0.1:${basePort + 100 + 10 * n}`,
        adminUrl: `http://127.0.0.1:${basePort + 102 + 10 * n}`,
      })),
    );
    await order({ action: 'remove', node: 'region-1-3' });
    await expect(order({ action: 'remove', node: 'region-1-2' })).rejects.toThrow(
      'it is still a member; drain it first',
    );
    await expect(order({ action: 'remove', node: 'region-1-1' })).rejects.toThrow('only added nodes can be removed');
    await expect(order({ action: 'add', region: 'region-2' })).rejects.toThrow('unknown region region-2');
    await end();
    expect(existsSync(join(folder.path, 'region-1-2'))).toBe(true);
    const endAgain = await start();
    expect(launched).toEqual([
      'region-1-1 false',
      'region-1-2 true',
      'region-1-3 true',
      'region-1-1 false',
      'region-1-2 true',
    ]);
    await endAgain();
  });

  test('stops all nodes of a region and starts them again', async () => {
    using folder = temporaryFolder();
    const terminal = testTerminal();
    const run = runDev({ ...options(folder.path), sizes: [2, 1] }, terminal, parts(fakePrograms.obedient));
    await until(() => terminal.printed() !== '');
    const states = (): string[] =>
      (readDevState(folder.path)?.regions ?? []).flatMap(({ nodes }) =>
        nodes.map(({ name, state }) => `${name} ${state}`),
      );
    const chaos = (...words: string[]): Promise<number> =>
      runCli(['chaos', ...words, '--no-wait', '--data', folder.path], other);
    const other = testTerminal();
    expect(await chaos('stop-region', 'region-1')).toBe(0);
    expect(states()).toEqual(['region-1-1 stopped', 'region-1-2 stopped', 'region-2-1 running']);
    expect(await chaos('start-region', 'region-1')).toBe(0);
    expect(states()).toEqual(['region-1-1 running', 'region-1-2 running', 'region-2-1 running']);
    // Running nodes are not restarted.
    await chaos('kill', 'region-1-1');
    const pids = pidsOf(readDevState(folder.path));
    expect(await chaos('start-region', 'region-1')).toBe(0);
    expect(pidsOf(readDevState(folder.path)).slice(1)).toEqual(pids);
    expect([await chaos('stop-region', 'region-9'), other.errors()]).toEqual([
      2,
      'skerry: unknown region region-9; the regions are region-1, region-2\n',
    ]);
    terminal.interrupt();
    await run;
  });
});

describe('skerry dev --link nats', () => {
  /** Creates a fake `nats-server` in a directory that can be put on PATH. */
  function fakeNats(folder: string, program: string): string {
    writeFileSync(join(folder, 'nats-server'), `#!${process.execPath}\n${program}`, { mode: 0o755 });
    return folder;
  }

  test('explains the error if nats-server cannot be found', async () => {
    expect(() => findNatsServer({ PATH: '/nonexistent' }, [])).toThrow(
      '--link nats needs nats-server, which is not on PATH: install it',
    );
    const terminal = testTerminal({ env: { SKERRY_NATS_SERVER: '/nonexistent/nats' } });
    expect(await runCli(['dev', '--link', 'nats'], terminal)).toBe(1);
    expect(terminal.errors()).toBe(
      'skerry: SKERRY_NATS_SERVER is set to /nonexistent/nats, which is not an executable file\n',
    );
  });

  test('finds nats-server on PATH or in the system directories, unless SKERRY_NATS_SERVER is set', () => {
    using folder = temporaryFolder();
    const file = join(fakeNats(folder.path, ''), 'nats-server');
    expect(findNatsServer({ PATH: `/nonexistent:${folder.path}` }, [])).toBe(file);
    expect(findNatsServer({}, [folder.path])).toBe(file);
    expect(findNatsServer({ PATH: folder.path, SKERRY_NATS_SERVER: process.execPath })).toBe(process.execPath);
  });

  test('runs one nats-server for all regions, and stops it with the cluster', async () => {
    using folder = temporaryFolder();
    const PATH = fakeNats(folder.path, "process.on('SIGTERM', () => process.exit(0)); setInterval(() => {}, 1e6);");
    const terminal = testTerminal({ env: { PATH } });
    const dataDir = join(folder.path, 'data');
    const run = runDev({ ...options(dataDir), link: 'nats' }, terminal, parts(fakePrograms.obedient));
    await until(() => terminal.printed() !== '');
    const nats = readDevState(dataDir)?.nats;
    expect(nats).toMatchObject({ url: `nats://127.0.0.1:${basePort + 3}`, storeDir: join(dataDir, 'nats') });
    expect(isAlive(nats!.pid!)).toBe(true);
    terminal.interrupt();
    expect(await run).toBe(0);
    expect(isAlive(nats!.pid!)).toBe(false);
  });

  test('fails with the end of the log of nats-server if that cannot start', async () => {
    using folder = temporaryFolder();
    const PATH = fakeNats(folder.path, "console.error('no such luck'); process.exit(1);");
    const terminal = testTerminal({ env: { PATH } });
    const run = runDev({ ...options(join(folder.path, 'data')), link: 'nats' }, terminal, {
      ...parts(fakePrograms.obedient),
      isReady: () => Promise.resolve(false),
    });
    await expect(run).rejects.toThrow(/nats-server exited during startup\.[^]*no such luck/);
  });
});

describe('invalid region sizes', () => {
  test.each([
    [['--regions', '2', '--nodes', '5,3,1'], 'skerry: --nodes has 3 counts for 2 regions\n'],
    [['--nodes', '5,3,x'], "error: option '--nodes <counts>' argument '5,3,x' is invalid."],
    [['--nodes', '5,0'], "error: option '--nodes <counts>' argument '5,0' is invalid."],
    [['--nodes', '3,10'], 'skerry: --nodes must be an integer from 1 to 9\n'],
  ])('%j are refused', async (flags, message) => {
    const terminal = testTerminal();
    expect(await runCli(['dev', ...flags], terminal)).toBe(1);
    expect(terminal.errors()).toContain(message);
  });
});
