import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pause } from '../../../support/harness/until.ts';
import { resolvConf } from './network.ts';
import { atNormalPriority, descendantsOf, readProcFile } from './processes.ts';

/** Stands in for an image: a built checkout. */
export interface Image {
  readonly directory: string;
  /** The `skerry` command, relative to the directory. */
  readonly command: string;
}

export interface ContainerOptions {
  readonly image: Image;
  readonly namespace: string;
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Directories of this machine, by their path in the container. */
  readonly mounts: Readonly<Record<string, string>>;
  /** An empty directory, which becomes the container's root. */
  readonly root: string;
  readonly logFile: string;
  /** Receives a script that runs its arguments inside the container. */
  readonly execFile: string;
}

const quote = (word: string): string => `'${word.replaceAll("'", String.raw`'\''`)}'`;

/** A process with its own root directory and process ids. The mounts exist only in its mount namespace, and end with it. */
export class Container {
  readonly exited: Promise<unknown>;
  readonly #child: ChildProcess;
  isRunning = true;

  constructor({ image, namespace, command, env, mounts, root, logFile, execFile }: ContainerOptions) {
    const system = ['/usr', '/bin', '/lib', '/lib64'].filter((path) => existsSync(path));
    const readOnly = {
      ...Object.fromEntries(system.map((path) => [path, path])),
      '/opt/node': dirname(process.execPath),
      '/opt/skerry': image.directory,
    };
    for (const path of [...Object.keys({ ...readOnly, ...mounts }), '/proc', '/dev', '/etc', '/opt/bin'])
      mkdirSync(root + path, { recursive: true });
    writeFileSync(join(root, 'etc/resolv.conf'), resolvConf(namespace));
    writeFileSync(join(root, 'etc/hosts'), '127.0.0.1 localhost\n');
    writeFileSync(join(root, 'opt/bin/skerry'), `#!/bin/sh\nexec node /opt/skerry/${image.command} "$@"\n`, {
      mode: 0o755,
    });

    const variables = Object.entries({ PATH: '/opt/bin:/opt/node:/usr/bin:/bin', HOME: '/home', ...env });
    const withEnv = `/usr/bin/env -i ${variables.map(([name, value]) => quote(`${name}=${value}`)).join(' ')}`;
    const script = [
      ...Object.entries(readOnly).map(([path, from]) => `mount --bind -o ro ${quote(from)} ${quote(root + path)}`),
      ...Object.entries(mounts).map(([path, from]) => `mount --bind ${quote(from)} ${quote(root + path)}`),
      `mount --rbind /dev ${quote(`${root}/dev`)}`,
      `mount -t proc proc ${quote(`${root}/proc`)}`,
      `exec chroot ${quote(root)} ${withEnv} ${command.map(quote).join(' ')}`,
    ];
    const log = openSync(logFile, 'a');
    const args = ['--mount', '--pid', '--kill-child', 'sh', '-ec', script.join('\n')];
    this.#child = spawn('nice', atNormalPriority(['unshare', ...args]), { stdio: ['ignore', log, log] });
    closeSync(log);
    this.exited = once(this.#child, 'exit').then(() => (this.isRunning = false));
    writeFileSync(
      execFile,
      `exec nsenter --target $(cat ${this.#childrenFile}) --mount --pid --root --wd ${withEnv} "$@"\n`,
    );
  }

  /** The container's processes, starting with its first. */
  get pids(): number[] {
    return this.isRunning && this.#child.pid !== undefined ? descendantsOf(this.#child.pid) : [];
  }

  /** A container runtime sends SIGTERM only once it has started the command, and the kubelet needs a moment to ask for that. */
  async terminate(): Promise<void> {
    const isPreparing = (): boolean =>
      /^$|mount --bind|\/usr\/bin\/env/.test(readProcFile(this.pids[0] ?? 0, 'cmdline'));
    while (this.isRunning && isPreparing()) await pause(20);
    await pause(100);
    const [first] = this.pids;
    if (first !== undefined) process.kill(first, 'SIGTERM');
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  get #childrenFile(): string {
    return `/proc/${this.#child.pid}/task/${this.#child.pid}/children`;
  }
}
