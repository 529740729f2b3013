import type { Log } from '../log.ts';
import { filesOf, type Content } from '../recorded-secrets.ts';
import { commandInputOf, hasSameVariables, type CommandInput, type Environment } from './environment.ts';
import type { CommandExit, CommandProcess, Launcher } from './launcher.ts';

export interface SupervisorOptions {
  readonly launcher: Pick<Launcher, 'start'>;
  /** The environment to which the files of `envFrom` are added. */
  readonly inherited: Environment;
  readonly envFrom: readonly string[];
  /** Runs `--reload` for the command with this process ID. Null without that flag. */
  readonly reload: ((pid: number) => Promise<void>) | null;
  readonly log: Log;
  /** Resolves when a stop signal that was sent to the command and the agent together has certainly reached the agent. */
  readonly awaitSignals: () => Promise<void>;
  /** Called when the command has exited by itself, and nothing has replaced it. It is never called during `activate`. */
  readonly onExit: (exit: CommandExit) => void;
}

/** The latest start of the command, until all its processes have exited. */
interface Run {
  readonly process: CommandProcess;
  readonly input: CommandInput;
  /** `exited` means that the first process has exited by itself. Its descendants may still run. */
  state: 'running' | 'stopping' | 'exited';
  /** The digest of the files that the command has loaded. Null if that is unknown, after damage or a failed reload. */
  loadedDigest: string | null;
}

type Action = 'none' | 'reload' | 'restart';

/**
 * Keeps the command on the active version. It compares a version with what the command has really received, so a change
 * that the command cannot see, such as a comment or a new ciphertext of the same secret, restarts nothing.
 */
export class Supervisor {
  /** How often the command was started, including the first time. */
  starts = 0;
  /** How the latest start ended by itself. Null while it runs, and if the supervisor stopped it. */
  lastExit: CommandExit | null = null;
  /** How the latest start ended after the supervisor had begun to stop it. */
  stopExit: CommandExit | null = null;
  readonly #options: SupervisorOptions;
  readonly #inputs = new WeakMap<Content, CommandInput>();
  #run: Run | null = null;
  /** Settles when the last call of `activate` or `stop` has ended. */
  #lastStep: Promise<void> = Promise.resolve();

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#run?.state === 'running';
  }

  /** The command has received its stop signal, and some of its processes have not exited yet. */
  get isStopping(): boolean {
    return this.#run?.state === 'stopping';
  }

  /** Throws if the command must not start with this version. */
  check(version: Content): void {
    this.#inputOf(version);
  }

  /** Whether `activate` would start the command again. */
  restarts(version: Content): boolean {
    return this.#actionFor(this.#inputOf(version)) === 'restart';
  }

  /** Records that the command may have read damaged files, so that their repair reloads or restarts it. */
  noteDamage(): void {
    if (this.#run !== null) this.#run.loadedDigest = null;
  }

  /**
   * Switches the files with `install`, and then restarts or reloads the command as needed. A version that cannot be
   * installed therefore leaves the command running. After `closed` has aborted, the command is not started.
   */
  activate(version: Content, install: () => Promise<void>, closed: AbortSignal): Promise<void> {
    return this.#inTurn(async () => {
      // The version that an earlier agent left has had no check.
      const input = this.#inputOf(version);
      await install();
      const [action, run] = [this.#actionFor(input), this.#run];
      if (action === 'reload' && run !== null) await this.#reload(run, input);
      if (action !== 'restart') return;
      await this.#stop(run === null ? '' : ` to restart it, because ${changeBetween(run.input, input)}`);
      closed.throwIfAborted();
      await this.#start(input);
    });
  }

  /** Resolves when all processes of the command have exited. */
  stop(): Promise<void> {
    return this.#inTurn(() => this.#stop(''));
  }

  forward(signal: NodeJS.Signals): void {
    if (this.isRunning || this.isStopping) return this.#run?.process.signal(signal);
    this.#options.log('problem', `ignoring ${signal}, because the command is not running`, { kind: 'signal' });
  }

  #actionFor(input: CommandInput): Action {
    const run = this.#run;
    if (run?.state !== 'running' || !hasSameVariables(run.input, input)) return 'restart';
    if (run.loadedDigest === input.filesDigest) return 'none';
    return this.#options.reload === null ? 'restart' : 'reload';
  }

  async #reload(run: Run, { filesDigest }: CommandInput): Promise<void> {
    run.loadedDigest = null;
    await this.#options.reload?.(run.process.pid);
    run.loadedDigest = filesDigest;
    this.#options.log('reloaded', 'reloaded');
  }

  async #start(input: CommandInput): Promise<void> {
    const { launcher, inherited, log } = this.#options;
    this.lastExit = this.stopExit = null;
    const process = await launcher.start({ ...inherited, ...Object.fromEntries(input.variables) });
    if ('status' in process) {
      this.lastExit = process;
      throw new Error(process.reason);
    }
    const run: Run = { process, input, state: 'running', loadedDigest: input.filesDigest };
    this.#run = run;
    this.starts++;
    log('command', `started the command as process ${process.pid}`, { action: 'started', pid: process.pid });
    void process.exited.then((exit) => this.#onExit(run, exit));
  }

  async #stop(purpose: string): Promise<void> {
    const run = this.#run;
    if (run === null) return;
    if (run.state === 'running') {
      run.state = 'stopping';
      this.#options.log('command', `stopping the command${purpose}`, { action: 'stopping', pid: run.process.pid });
    }
    await run.process.stop();
    this.#run = null;
  }

  async #onExit(run: Run, exit: CommandExit): Promise<void> {
    const { log, awaitSignals, onExit } = this.#options;
    log('command', exit.reason, { action: 'exited', pid: run.process.pid, status: exit.status });
    if (run.state === 'stopping') this.stopExit = exit;
    if (run.state !== 'running') return;
    run.state = 'exited';
    this.lastExit = exit;
    await awaitSignals();
    await this.#lastStep;
    if (this.#run === run) onExit(exit);
  }

  #inputOf(version: Content): CommandInput {
    const input = this.#inputs.get(version) ?? commandInputOf(filesOf(version), this.#options.envFrom);
    this.#inputs.set(version, input);
    return input;
  }

  #inTurn(step: () => Promise<void>): Promise<void> {
    const result = this.#lastStep.then(step);
    this.#lastStep = result.catch(() => {});
    return result;
  }
}

function changeBetween(before: CommandInput, after: CommandInput): string {
  if (!hasSameVariables(before, after)) return 'its environment has changed';
  return before.filesDigest === after.filesDigest ? 'its files were repaired' : 'its files have changed';
}
