import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { listProcesses } from '@skerry/processes';
import { Reloader } from '../../../packages/delivery/agent/src/reloader.ts';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { Program } from '../../support/harness/program.ts';
import { signalIfAlive } from '../../support/harness/spawn.ts';
import { until } from '../../support/harness/until.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { mountTmpfs } from '../storage/processes.ts';

const compiled = new URL('../../../packages/delivery/agent/dist/', import.meta.url).href;
const newPidNamespace = ['unshare', '--pid', '--mount-proc', '--kill-child'];
const canIsolate = spawnSync('unshare', [...newPidNamespace.slice(1), 'true']).status === 0;

/** Prints while it waits, so it would die if nothing read its output. */
const slowReload = 'echo $$ > pid; until test -e go; do echo waiting; sleep 0.02; done; echo old >> loaded';

const isRunning = (pid: number): boolean => listProcesses().some((listed) => listed.pid === pid);

/** A directory in which commands run, and a state directory that successive agents share. */
class Host {
  readonly root = temporaryDirectory();
  readonly state: string;
  readonly logged: string[] = [];

  constructor(parent?: string) {
    this.state = join(parent ?? this.root, 'state');
    mkdirSync(this.state);
  }

  reloader(command: string, timeoutMs = 30_000): Reloader {
    return new Reloader({
      command: `cd "$SKERRY_DIR" && ${command}`,
      env: { PATH: process.env['PATH'] },
      timeoutMs,
      stateDirectory: this.state,
      log: (_, message) => this.logged.push(message),
    });
  }

  /** Runs one reload in another process, which stands in for an agent that can be killed. */
  reloadElsewhere(command: string, wrapper: readonly string[] = []): Program {
    const options = JSON.stringify({ command, timeoutMs: 60_000, stateDirectory: this.state });
    return this.script(
      `const { Reloader } = await import('${compiled}reloader.js');
       await new Reloader({ ...${options}, env: process.env, log: console.log }).run('.');`,
      wrapper,
    );
  }

  script(source: string, wrapper: readonly string[] = []): Program {
    const program = new Program([...wrapper, process.execPath, '--input-type=module', '-e', source], {
      cwd: this.root,
    });
    onTestFinished(() => program.kill());
    return program;
  }

  /** Waits for a command to write a process ID of this namespace, and kills that process when the test ends. */
  async pid(): Promise<number> {
    const pid = await until('the command to start', () => Number(this.read('pid')) || false);
    onTestFinished(() => void (isRunning(pid) && signalIfAlive(pid, 'SIGKILL')));
    return pid;
  }

  read(name: string): string {
    return existsSync(join(this.root, name)) ? readFileSync(join(this.root, name), 'utf8') : '';
  }

  touch(name: string): void {
    writeFileSync(join(this.root, name), '');
  }

  /** Starts a reload while `slowReload` is running, and expects it to run second. */
  async expectNextReloadToWait(): Promise<void> {
    const next = this.reloader('echo new >> loaded').run(this.root);
    await until('the wait, or a reload', () => this.logged.length > 0 || this.read('loaded') !== '');
    this.touch('go');
    await next;
    expect(this.read('loaded')).toBe('old\nnew\n');
    expect(this.logged).toEqual(['waiting up to 30000 ms for a reload that an earlier agent started']);
  }
}

test('a reload waits for the reload command of an earlier agent, even if that agent was killed as soon as the command began', async () => {
  const host = new Host();
  expect((await host.reloadElsewhere(`kill -KILL $PPID; ${slowReload}`).ended).code).toBe('SIGKILL');
  await host.pid();
  await host.expectNextReloadToWait();
  expect(await host.reloader('true').awaitEarlier()).toBe(false);
});

test('the reload command of an earlier agent is killed with its process group when it exceeds the time limit', async () => {
  const host = new Host();
  await host.reloadElsewhere('kill -KILL $PPID; sleep 60 & echo $! > pid; wait').ended;
  const child = await host.pid();
  expect(await host.reloader('true', 200).awaitEarlier()).toBe(true);
  expect(host.logged.at(-1)).toMatch(/^killing the reload/);
  await expect.poll(() => isRunning(child)).toBe(false);
});

test('the reload command of an earlier agent is killed when the state directory is replaced, because no agent could wait for the command', async () => {
  const host = new Host();
  await host.reloadElsewhere('kill -KILL $PPID; sleep 60 & echo $! > pid; wait').ended;
  const child = await host.pid();
  renameSync(host.state, `${host.state}.gone`);
  mkdirSync(host.state);
  await host.reloader('true').prepare();
  await expect.poll(() => isRunning(child), { timeout: 10_000 }).toBe(false);
});

test('a reload command does not run if the agent dies before it has registered the command for supervision', async () => {
  const host = new Host();
  await host.script(
    `const { runHook } = await import('${compiled}hooks.js');
     const { writeFileSync } = await import('node:fs');
     const guard = (shell) => { writeFileSync('pid', String(shell)); process.kill(process.pid, 'SIGKILL'); };
     await runHook('echo ran > loaded', { name: 'reload', env: {}, mayDetach: true, guard });`,
  ).ended;
  const shell = await host.pid();
  await until('the shell to exit', () => !isRunning(shell));
  expect(host.read('loaded')).toBe('');
});

test('concurrent reloads run one after the other, even if the state directory is missing', async () => {
  const host = new Host();
  const reloader = host.reloader('echo begin >> loaded; sleep 0.1; echo end >> loaded');
  await reloader.prepare();
  removeTestDirectory(host.state);
  await Promise.all([reloader.run(host.root), reloader.run(host.root)]);
  expect(host.read('loaded')).toBe('begin\nend\nbegin\nend\n');
  expect(host.logged).toEqual([expect.stringMatching(/^cannot create .*reload\.pipe/)]);
});

test('a failed reload quotes the end of both output streams', async () => {
  const host = new Host();
  await expect(host.reloader('seq 100000; echo refused >&2; exit 3').run(host.root)).rejects.toThrow(
    /^reload exited with 3: 99997 \| 99998 \| 99999 \| 100000 \| refused$/,
  );
});

test.each([
  ['exits', '', 0],
  ['is killed during the reload', 'kill -KILL $PPID', 'SIGKILL'],
])('a daemon that a reload started can still write after the agent %s, and delays no reload', async (_, end, code) => {
  const host = new Host();
  const flood = 'head -c 5000000 /dev/zero';
  const daemon = `(until test -e go; do sleep 0.02; done; ${flood} && ${flood} >&2; echo $? > status; exec sleep 60)`;
  expect((await host.reloadElsewhere(`${daemon} & echo $! > pid; ${end}`).ended).code).toBe(code);
  const pid = await host.pid();
  await host.reloader('touch go').run(host.root);
  expect(await until('the daemon to write', () => host.read('status') || false)).toBe('0\n');
  expect(isRunning(pid)).toBe(true);
  expect(host.logged.join()).not.toContain('killing');
});

test('a check or a health command is killed with its group when the agent dies', async () => {
  const host = new Host();
  await host.script(
    `const { runHook } = await import('${compiled}hooks.js');
     await runHook('sleep 60 & echo $! > pid; kill -KILL $PPID; wait', { name: 'check', env: process.env });`,
  ).ended;
  const child = await host.pid();
  await expect.poll(() => isRunning(child), { timeout: 10_000 }).toBe(false);
});

describe.skipIf(!canIsolate)('with namespaces and mounts (skipped without root)', () => {
  /** The first process outlives the agent and reaps no child, so the orphaned shell ends as a zombie. */
  const withoutReaper = [...newPidNamespace, 'sh', '-c', '"$@" & exec sleep 60', 'sh'];
  const withoutProc = [...newPidNamespace, 'sh', '-c', 'mount -t tmpfs none /proc && "$@"; sleep 60; exit', 'sh'];
  const orphanedReload = `kill -KILL $PPID; ${slowReload}`;

  test.each([
    ['in another PID namespace, where it ends as a zombie', withoutReaper],
    ['without /proc', withoutProc],
  ])('a reload waits for an earlier shell %s', async (_, wrapper) => {
    const host = new Host();
    await host.reloadElsewhere(orphanedReload, wrapper).until('the reload', () => host.read('pid') !== '');
    await host.expectNextReloadToWait();
  });

  test('an earlier reload in another PID namespace is killed at the time limit', async () => {
    const host = new Host();
    await host.reloadElsewhere(orphanedReload, withoutReaper).until('the reload', () => host.read('pid') !== '');
    await host.reloader('echo new >> loaded', 200).run(host.root);
    expect([host.read('loaded'), host.logged.at(-1)]).toEqual(['new\n', expect.stringMatching(/^killing the reload/)]);
  });

  test('nothing is awaited or killed after all processes died during a reload, as at a reboot', async () => {
    const host = new Host();
    const container = host.reloadElsewhere(slowReload, newPidNamespace);
    await container.until('the reload', () => host.read('pid') !== '');
    await container.kill();
    // The kernel may still be ending the other processes of the namespace.
    await host.reloader('true', 10_000).awaitEarlier();
    expect(host.logged.join()).not.toContain('killing');
    expect(await host.reloader('true').awaitEarlier()).toBe(false);
  });

  test('on a disk without free blocks or inodes, a reload runs and the next agent waits for it', async () => {
    const disk = mountTmpfs(64 * 1_024);
    if (disk === null) throw new Error('cannot mount a tmpfs');
    onTestFinished(() => disk.unmount());
    const host = new Host(disk.folder);
    await host.reloader('true').prepare();
    expect(() => writeFileSync(join(disk.folder, 'ballast'), new Uint8Array(1_024 * 1_024))).toThrow('ENOSPC');
    expect(spawnSync('mount', ['-o', 'remount,nr_inodes=4', disk.folder]).status).toBe(0);
    expect(() => writeFileSync(join(disk.folder, 'empty'), '')).toThrow('ENOSPC');
    await host.reloadElsewhere(orphanedReload).ended;
    await host.pid();
    await host.expectNextReloadToWait();
  });
});
