import type { FollowPrefixOptions, PrefixVersion } from '@skerry/config';
import { fileSetProblem, filesNaming, type FileSet } from './file-set.ts';
import { runHook, type HookOptions } from './hooks.ts';
import { needsHome, prefixesOf } from './layers.ts';
import type { Log } from './log.ts';
import type { Reloader } from './reloader.ts';
import type { Origin, VersionedDirectory } from './versioned-directory.ts';

export interface InstallerOptions extends Pick<HookOptions, 'env'> {
  readonly prefix: string;
  /** The directories of the prefix to merge. Empty for the whole prefix. */
  readonly layers: readonly string[];
  /** The home region, if the user named one. */
  readonly home: string | null;
  readonly check: string | undefined;
  /** The time limit of each run of `check`. */
  readonly timeoutMs: number;
  /** Null without `--reload`. */
  readonly reloader: Pick<Reloader, 'prepare' | 'awaitEarlier' | 'run'> | null;
  readonly log: Log;
  /** Called after a repair that the follower does not learn of. */
  readonly onRepair: (message: string) => void;
}

/** What an earlier process left. `initial` is absent if its files are damaged beyond repair. */
export type Inheritance = Pick<FollowPrefixOptions, 'initial' | 'memory'>;

/** The steps that `followPrefix` runs, one at a time, to put a version into use. A step fails by throwing the reason. */
export class Installer {
  /**
   * The region that `{region}` stands for, once it is known. It is saved with the files, so that a restart during an outage does
   * not switch to the overrides of the region that responds.
   */
  home: string | null;
  readonly #directory: VersionedDirectory;
  readonly #options: InstallerOptions;
  /** The files whose absolute paths the last check warned of. */
  #naming = new Set<string>();
  #returnProblem: string | null = null;
  #hasReloadFailed = false;

  constructor(directory: VersionedDirectory, options: InstallerOptions) {
    this.#directory = directory;
    this.#options = options;
    this.home = needsHome(options.layers) ? (options.home ?? directory.record?.home ?? null) : null;
  }

  /** Takes over from an earlier process. Activating `initial` ends a candidate, and completes a pending reload. */
  async start(): Promise<Inheritance> {
    const directory = this.#directory;
    const { reloader, log } = this.#options;
    if ((await reloader?.awaitEarlier()) === true) await this.#requireReload();
    if (directory.state.lacksReturn)
      await this.withdraw().catch(({ message }: Error) =>
        log('problem', `cannot withdraw the candidate: ${message}`, { kind: 'activate' }),
      );
    // The mark of a pending reload may have been deleted together with the record.
    const isStateLost = directory.current !== null && directory.record === null;
    if (isStateLost) await this.#requireReload();
    if (isStateLost)
      log('problem', 'cannot start from the version on disk: its record is missing or damaged', { kind: 'initial' });
    const foreign = this.#foreignSource();
    const memory = (foreign === null && directory.record?.memory) || undefined;
    let problem = `it holds ${foreign}`;
    try {
      if (foreign === null) return { initial: await directory.readStored(), memory };
    } catch (error) {
      problem = (error as Error).message;
      await this.#requireReload();
      const initial = directory.readSpare();
      if (initial !== null) {
        this.#options.onRepair(`restoring the version on disk: ${problem}`);
        return { initial, memory };
      }
    }
    log('problem', `cannot start from the version on disk: ${problem}`, { kind: 'initial' });
    // Nothing is activated until Skerry responds, and the link must not stay on a candidate that long.
    await this.#returnToRecorded();
    return { memory };
  }

  async check({ values, rollout }: PrefixVersion, signal: AbortSignal): Promise<void> {
    const { check, env, timeoutMs } = this.#options;
    const path = await this.#directory.stage(this.#valid(values));
    if (check === undefined) return;
    this.#warnOfAbsolutePaths(values);
    try {
      await runHook(check, { name: 'check', env: { ...env, SKERRY_DIR: path }, timeoutMs, signal });
    } catch (error) {
      // Stored values stay staged, because their check is retried.
      if (rollout !== null) await this.#directory.unstage();
      throw error;
    }
  }

  /** A shutdown does not interrupt this step, because half a reload can leave the application in any state. */
  async activate(version: PrefixVersion): Promise<void> {
    const directory = this.#directory;
    const { reloader, log } = this.#options;
    const { digest, rollout } = version;
    const before = directory.current;
    const isFirst = before === null && directory.record === null;
    // The follower verifies only an active version, and none is active while its reload is being retried.
    const damage = this.#hasReloadFailed ? await directory.damage() : null;
    if (damage !== null) this.#options.onRepair(damage);
    this.#hasReloadFailed = false;
    try {
      await this.#install(version);
    } catch (error) {
      // The application must not stay on a candidate because newer stored values cannot be written.
      if (await this.#returnToRecorded()) await this.#reload({});
      throw error;
    }
    if (directory.current !== before)
      log('switched', `switched to ${describeVersion(digest, rollout)}`, { version: digest, rollout });
    // A run of --once without --reload leaves the reload to the next agent, unless no application can have read the files yet.
    if (reloader === null && isFirst) directory.state.markReloaded();
    await this.#reload({ version: digest });
  }

  async keep(version: PrefixVersion): Promise<void> {
    await this.#directory.save(this.#valid(version.values), this.#originOf(version));
  }

  /** Takes back a candidate although no stored version has been good. Without a recorded version, `--dir` is left without files. */
  async withdraw(): Promise<void> {
    const directory = this.#directory;
    const { log } = this.#options;
    await this.#requireReload();
    await this.#returnToRecorded();
    await directory.withdraw();
    if (directory.current === null)
      log('switched', 'removed the candidate; there is no good stored version to return to');
    // The application may reject what is left. The next activation reloads again.
    await this.#reload({}).catch(({ message }: Error) => log('problem', message, { kind: 'activate' }));
  }

  /** Describes the damage of the active version, which `activate` then repairs, or returns null. */
  async verify(): Promise<string | null> {
    const damage = await this.#directory.damage();
    if (damage === null) await this.#maintainReturn();
    else await this.#requireReload();
    return damage;
  }

  async #install(version: PrefixVersion): Promise<void> {
    const files = this.#valid(version.values);
    if (version.rollout === null) return this.#directory.installStored(files, this.#originOf(version));
    await this.#directory.state.ensure();
    await this.#options.reloader?.prepare();
    await this.#directory.installCandidate(files);
  }

  async #reload(fields: object): Promise<void> {
    const { state, path } = this.#directory;
    const { reloader, log } = this.#options;
    if (reloader === null || !state.isReloadPending) return;
    this.#hasReloadFailed = true;
    await reloader.run(path);
    this.#hasReloadFailed = false;
    state.markReloaded();
    log('reloaded', 'reloaded', fields);
  }

  /** Without the mark on disk, the reload is lost only if this process dies before it. */
  async #requireReload(): Promise<void> {
    await this.#directory.state.markReloadPending().catch(() => {});
  }

  /** Returns true if the link has moved to the intact files of the last good stored version. */
  async #returnToRecorded(): Promise<boolean> {
    const { log } = this.#options;
    try {
      const outcome = await this.#directory.returnToRecorded();
      if (outcome === null) return false;
      log('switched', `switched to the last good stored version${outcome === 'intact' ? '' : ', without a reload'}`);
      return outcome === 'intact';
    } catch (error) {
      const message = `cannot return to the last good stored version: ${(error as Error).message}`;
      log('problem', message, { kind: 'activate' });
      return false;
    }
  }

  /** The active version is intact, so a failure here is no reason to activate it again. The next call retries. */
  async #maintainReturn(): Promise<void> {
    const { log, onRepair } = this.#options;
    try {
      const damage = await this.#directory.maintainReturn();
      if (damage !== null) onRepair(`restored the version to return to: ${damage}`);
      this.#returnProblem = null;
    } catch (error) {
      const { message } = error as Error;
      if (this.#returnProblem !== message)
        log('problem', `cannot prepare the return from a candidate: ${message}`, { kind: 'keep' });
      this.#returnProblem = message;
    }
  }

  /** Describes the source of the recorded files if this agent follows another one, and otherwise returns null. */
  #foreignSource(): string | null {
    const { record } = this.#directory;
    if (record === null) return null;
    const [recorded, own] = [record, { ...this.#options, home: this.home }].map((one) => prefixesOf(one).join(', '));
    return recorded === own ? null : `the keys of ${recorded}`;
  }

  #originOf({ memory }: PrefixVersion): Origin {
    const { prefix, layers } = this.#options;
    const saved = this.#foreignSource() === null ? this.#directory.record?.memory : undefined;
    return { prefix, layers, home: this.home, memory: memory || (saved ?? '') };
  }

  #valid(files: FileSet): FileSet {
    const prefixes = prefixesOf({ ...this.#options, home: this.home });
    const problem = fileSetProblem(files, prefixes, this.#directory.layout.name);
    if (problem !== null) throw new Error(problem);
    return files;
  }

  #warnOfAbsolutePaths(files: FileSet): void {
    const { path } = this.#directory;
    const naming = filesNaming(files, path);
    const [first, ...others] = naming.filter((name) => !this.#naming.has(name));
    this.#naming = new Set(naming);
    if (first === undefined) return;
    const subject = `${JSON.stringify(first)}${others.length === 0 ? ' names' : ` and ${others.length} more files name`}`;
    const message =
      `warning: ${subject} ${path}. During --check, that path still leads to the old version, ` +
      'so the check may test the wrong files. Use relative paths';
    this.#options.log('problem', message, { kind: 'absolute-path' });
  }
}

export function describeVersion(digest: string | null, rollout: string | null): string {
  if (digest === null) return 'no version';
  return rollout === null ? `stored version ${digest}` : `candidate ${digest} of rollout ${rollout}`;
}
