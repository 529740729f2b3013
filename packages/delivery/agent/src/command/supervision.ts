import type { Reloader } from '../reloader.ts';
import type { VersionedDirectory } from '../versioned-directory.ts';
import { inheritedEnvironment, type Environment } from './environment.ts';
import { Launcher, type CommandExit, type CommandOptions } from './launcher.ts';
import { isCleanStop, signalRolesOf, signalWarnings } from './signals.ts';
import { Supervisor, type SupervisorOptions } from './supervisor.ts';
import { systemdWarnings } from './systemd.ts';

export interface SignalSource {
  /** Passes these signals of the agent's process to `onSignal`, in place of their usual effect. */
  divertSignals(signals: readonly NodeJS.Signals[], onSignal: (signal: NodeJS.Signals) => void): void;
}

export interface SupervisionOptions extends CommandOptions {
  /** The paths of the version's dotenv files. A later file wins. */
  readonly envFrom: readonly string[];
  /** How long the first start waits for Skerry. */
  readonly waitMs: number;
}

interface SupervisionOwner extends SignalSource, Pick<SupervisorOptions, 'log' | 'awaitSignals' | 'onExit'> {
  readonly directory: VersionedDirectory;
  readonly reloader: Reloader | null;
  readonly env: Environment;
  /** The descriptors above standard error that the agent has inherited. */
  readonly descriptors: readonly number[];
  /** Aborted when the agent is told to stop. */
  readonly signal: AbortSignal;
  readonly stop: () => void;
}

/** Connects a {@link Supervisor} to the agent's process, its directory and the real processes of the command. */
export class Supervision {
  readonly supervisor: Supervisor;
  readonly #launcher: Launcher;
  readonly #owner: SupervisionOwner;
  readonly #stopSignal: NodeJS.Signals;
  readonly #warnings: readonly string[];

  constructor(options: SupervisionOptions, owner: SupervisionOwner) {
    const { directory, reloader, descriptors, log, awaitSignals, onExit } = owner;
    const { env, warnings } = inheritedEnvironment(owner.env);
    this.#owner = owner;
    this.#stopSignal = options.stopSignal;
    this.#warnings = [...warnings, ...systemdWarnings(env, descriptors), ...signalWarnings(options.stopSignal)];
    this.#launcher = new Launcher({ ...options, descriptors }, directory.state.path, log);
    this.supervisor = new Supervisor({
      launcher: this.#launcher,
      inherited: { ...env, SKERRY_DIR: directory.path },
      envFrom: options.envFrom,
      reload: reloader && ((pid) => reloader.run(directory.path, { SKERRY_COMMAND_PID: String(pid) })),
      log,
      awaitSignals,
      onExit,
    });
    const { stopping, forwarded } = signalRolesOf(options.stopSignal);
    owner.divertSignals(forwarded, (signal) => this.supervisor.forward(signal));
    owner.divertSignals(stopping, (signal) => {
      // Many programs take a second signal as the order to stop immediately.
      if (owner.signal.aborted && this.supervisor.isStopping) this.supervisor.forward(signal);
      owner.stop();
    });
  }

  /** After the agent has stopped the command: its exit, unless that was clean. */
  get failedStop(): CommandExit | null {
    const exit = this.supervisor.stopExit ?? this.supervisor.lastExit;
    return exit === null || isCleanStop(exit.status, this.#stopSignal) ? null : exit;
  }

  /** Ends the processes of an earlier agent. Call it before any change of the files, which they may still read. */
  async takeOver(): Promise<void> {
    const { reloader, log } = this.#owner;
    for (const warning of this.#warnings) log('problem', `warning: ${warning}`, { kind: 'environment' });
    await this.#launcher.endSurvivor();
    await reloader?.awaitEarlier();
  }

  /** Takes the result of each verification of the files. */
  onVerified(damage: string | null): void {
    if (damage === null) this.#launcher.repairRecord();
    else this.supervisor.noteDamage();
  }
}
