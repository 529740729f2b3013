import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { outputOf, Program, type ProgramResult } from '../../support/harness/program.ts';
import { pause, until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

export const repository: string = fileURLToPath(new URL('../../../', import.meta.url)).slice(0, -1);
export const cache: string = join(repository, '.cache', 'containers');
export const scripts: string = join(import.meta.dirname, 'machine');

const namespaces = ['--mount', '--pid', '--net', '--uts', '--ipc', '--cgroup', '--fork'];
const succeeds = (program: string, ...args: string[]): boolean => spawnSync(program, args).status === 0;

const requirements: readonly (readonly [name: string, isMet: () => boolean])[] = [
  ['Linux on x64', () => process.platform === 'linux' && process.arch === 'x64'],
  ['root', () => process.getuid?.() === 0],
  ['namespaces', () => succeeds('unshare', ...namespaces, 'true')],
  ['overlayfs', () => readFileSync('/proc/filesystems', 'utf8').includes('\toverlay\n')],
  ['writable cgroups of version 1', () => succeeds('test', '-w', '/sys/fs/cgroup/memory/cgroup.procs')],
  ["Debian's apt-get", () => succeeds('apt-get', '--version')],
  ['micromamba', () => succeeds('micromamba', '--version')],
];
const unmet = requirements.find(([, isMet]) => !isMet())?.[0];

export const hasNoMachine: boolean = unmet !== undefined;
/** The end of a suite's name, which says why it is skipped. */
export const skipReason: string = unmet === undefined ? '' : ` (skipped without ${unmet})`;

/** Settings of the kernel that a kubelet, kube-proxy, podman or systemd would change if they could. */
const sharedSettings = [
  'kernel/panic',
  'kernel/panic_on_oops',
  'kernel/pid_max',
  'kernel/core_pattern',
  'kernel/keys/root_maxkeys',
  'fs/file-max',
  'fs/nr_open',
  'vm/overcommit_memory',
  'net/ipv4/ip_forward',
  'net/netfilter/nf_conntrack_max',
].map((name) => `/proc/sys/${name}`);
const readSharedSettings = (): string =>
  sharedSettings.map((path) => (existsSync(path) ? `${path}: ${readFileSync(path, 'utf8')}` : '')).join('');

const waitMsMax = 240_000;
const pollMs = 500;

/**
 * A Debian 13 with podman and containerd, in namespaces and cgroups of its own. It sees the repository at `/src`, and its commands run in
 * `/files`. Unless it builds images, it has no route to the outside. Its `skerry` is that of the archive.
 */
export class Machine {
  readonly #state = createTestDirectory('machine');
  readonly #settingsBefore = readSharedSettings();
  readonly #namespaces: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<unknown[]>;
  #output = '';

  private constructor(mode: 'isolated' | 'build') {
    // The script must outlive a killed test process, so that it can clean up. It ends when its input closes.
    const args = [mode, this.#state, cache, repository];
    this.#namespaces = spawn(join(scripts, 'namespaces.sh'), args, { detached: true });
    for (const stream of [this.#namespaces.stdout, this.#namespaces.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (this.#output += text));
    this.#ended = once(this.#namespaces, 'close');
  }

  static async start(mode: 'isolated' | 'build' = 'isolated'): Promise<Machine> {
    const machine = new Machine(mode);
    const isReady = (): boolean => machine.#output.includes('ready\n');
    await until('the test machine', () => isReady() || machine.#namespaces.exitCode !== null, waitMsMax);
    if (!isReady()) await machine.stop();
    mkdirSync(machine.pathOf('logs'));
    return machine;
  }

  /** Starts a shell script, which ends at its first failure, or with the machine. */
  start(script: string): Program {
    return new Program([join(this.#state, 'enter'), 'bash', '-ec', script], { input: '' });
  }

  /** Resolves to the output of a script that succeeds, and rejects otherwise. */
  run(script: string): Promise<string> {
    return outputOf(this.start(script));
  }

  attempt(script: string): Promise<ProgramResult> {
    return this.start(script).ended;
  }

  /** Repeats a script until it succeeds with an output that contains `text`, and resolves to that output. */
  async until(script: string, text = ''): Promise<string> {
    const endMs = performance.now() + waitMsMax;
    for (;;) {
      const program = this.start(script);
      const { code, stdout } = await program.ended;
      if (code === 0 && stdout.includes(text)) return stdout;
      if (performance.now() > endMs)
        throw new Error(`waited in vain for ${JSON.stringify(text)}\n${program.describe()}\n${this.#logs()}`);
      await pause(pollMs);
    }
  }

  /** The path at which this process sees a file of `/files`. */
  pathOf(name: string): string {
    return join(this.#state, 'files', name);
  }

  write(name: string, content: string | Uint8Array): void {
    mkdirSync(dirname(this.pathOf(name)), { recursive: true });
    writeFileSync(this.pathOf(name), content);
  }

  /** Ends all processes of the machine. Rejects if it has left a cgroup behind, or changed a setting of the kernel. */
  async stop(): Promise<void> {
    this.#namespaces.stdin.destroy();
    const [code] = await this.#ended;
    removeTestDirectory(this.#state);
    if (code !== 0) throw new Error(`the test machine exited with ${String(code)}:\n${this.#output}`);
    if (readSharedSettings() !== this.#settingsBefore)
      throw new Error(`the kernel's settings have changed from\n${this.#settingsBefore}to\n${readSharedSettings()}`);
  }

  #logs(): string {
    const tailOf = (name: string): string => readFileSync(this.pathOf(`logs/${name}`), 'utf8').slice(-1_500);
    return readdirSync(this.pathOf('logs'))
      .map((name) => `--- ${name}\n${tailOf(name)}`)
      .join('\n');
  }
}
