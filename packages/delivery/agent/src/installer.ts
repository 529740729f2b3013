import { clusterOfMemory, type FollowPrefixOptions, type InstanceStatus, type PrefixVersion } from '@skerry/config';
import { decryptedName } from '@skerry/delivery-records';
import type { CommandOutput } from './command-output.ts';
import { digestOf, fileSetProblem, filesNaming, type FileSet } from './file-set.ts';
import { runHook, type HookOptions } from './hooks.ts';
import { needsHome, prefixesOf } from './layers.ts';
import type { Log } from './log.ts';
import { filesOf, isDecryptedAlike, type Content } from './recorded-secrets.ts';
import type { Reloader } from './reloader.ts';
import { describeSaved } from './saved-version.ts';
import { secretWarnings, requireNoCiphertext } from './secret-warnings.ts';
import type { CachedVersion, VersionCache } from './version-cache.ts';
import type { Origin, VersionedDirectory } from './versioned-directory.ts';

export interface InstallerOptions extends Pick<HookOptions, 'env'> {
  readonly prefix: string;
  /** The directories of the prefix to merge. Empty for the whole prefix. */
  readonly layers: readonly string[];
  /** The home region, if the user named one. */
  readonly home: string | null;
  /** The cluster, if the user named one. */
  readonly cluster: string | null;
  /** The encryption formats that the agent decrypts. */
  readonly decrypts: readonly string[];
  /** If true, a version may have files that reach the application as ciphertext. */
  readonly allowsCiphertext?: boolean;
  /** Null or absent without a command. */
  readonly command?: { readonly envFrom: readonly string[] } | null;
  readonly output: CommandOutput;
  readonly check: string | undefined;
  /** The time limit of each run of `check`. */
  readonly timeoutMs: number;
  /** If true, only `keep` records new stored values, because they are not good until the application has started on them. */
  readonly hasBudget?: boolean;
  /** Null without `--reload`, and with a command, whose supervisor decides about reloads. */
  readonly reloader: Pick<Reloader, 'prepare' | 'awaitEarlier' | 'run'> | null;
  /** Absent without `--cache`. */
  readonly cache?: VersionCache | undefined;
  readonly log: Log;
  /** Called after a repair that the installer makes by itself, and that `followPrefix` therefore does not report. */
  readonly onRepair: (message: string) => void;
}

/** The state that an earlier agent process left on the disk. `initial` is absent if its files are damaged beyond repair. */
export type Inheritance = Pick<FollowPrefixOptions, 'initial' | 'initialName' | 'initialPlaintext' | 'memory'>;

const otherFlags = 'it was written with other flags for decryption';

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
  /** The files of the last version that had a warning about their encryption. */
  #warnedSecrets: ReadonlySet<string> = new Set();
  /** The origin of the version from `--cache`, which stands in for the record until there is one. */
  #cachedOrigin: Origin | null = null;
  /** The digest of the stored values from `--cache`, if the agent has started from them. */
  #cachedDigest: string | null = null;
  #returnProblem: string | null = null;
  #hasReloadFailed = false;

  constructor(directory: VersionedDirectory, options: InstallerOptions) {
    this.#directory = directory;
    this.#options = options;
    this.home = needsHome(options.layers) ? (options.home ?? directory.record?.home ?? null) : null;
  }

  /**
   * Takes over the directory from an earlier agent process. When the follower then activates the returned `initial`
   * values, they replace any candidate left behind, and a pending reload runs.
   */
  async start(): Promise<Inheritance> {
    const directory = this.#directory;
    const { reloader, log, decrypts, output } = this.#options;
    // The earlier process may have left a candidate in use. No record describes it, so it may contain secrets.
    const mayBeCandidate = decrypts.length > 0 && directory.current !== (directory.record?.version ?? null);
    output.hasSecrets = mayBeCandidate || directory.record?.secrets !== undefined;
    if ((await reloader?.awaitEarlier()) === true) await this.#requireReload();
    if (directory.state.lacksReturn)
      await this.withdraw().catch(({ message }: Error) =>
        log('problem', `cannot withdraw the candidate: ${message}`, { kind: 'activate' }),
      );
    // If the record was deleted, the `reload-pending` file may have been deleted too, so a reload is assumed to be due.
    const isStateLost = directory.current !== null && directory.record === null;
    if (isStateLost) await this.#requireReload();
    if (isStateLost)
      log('problem', 'cannot start from the version on disk: its record is missing or damaged', { kind: 'initial' });
    await this.discardPlaintext();
    const { record } = directory;
    if (record === null) return this.#startFromCache();
    const foreign = this.#foreignSource(record);
    const memory = (foreign === null && record.memory) || undefined;
    const isAlike = isDecryptedAlike(record, decrypts);
    const initialName = describeSaved('on disk', this.#savedMsOf(record));
    let problem = foreign === null ? otherFlags : `it holds ${foreign}`;
    try {
      if (foreign === null && isAlike)
        return {
          initial: await directory.readStored(),
          initialName,
          initialPlaintext: directory.readPlaintext(),
          memory,
        };
    } catch (error) {
      problem = (error as Error).message;
      await this.#requireReload();
      const initial = directory.readSpare();
      if (initial !== null) {
        this.#options.onRepair(`restoring the version on disk: ${problem}`);
        const initialPlaintext = directory.readPlaintext();
        // The activation has to decrypt a file, which fails for as long as a key service is down. The link must not
        // stay on a candidate meanwhile.
        if (initialPlaintext.size < (record.secrets?.files.length ?? 0)) await this.#returnToRecorded();
        return { initial, initialName, initialPlaintext, memory };
      }
    }
    log('problem', `cannot start from the version on disk: ${problem}`, { kind: 'initial' });
    // Nothing is activated until Skerry responds, and the link must not stay on a candidate that long.
    await this.#returnToRecorded();
    return { memory };
  }

  /** The cluster to connect to: the one that the user named, or else that of the recorded files. Null accepts any. */
  get cluster(): string | null {
    return this.#options.cluster ?? this.#recordedCluster();
  }

  /** True if `start` has returned the values of the cache, and not those of `--dir`. */
  get hasStartedFromCache(): boolean {
    return this.#cachedDigest !== null;
  }

  /** Removes decrypted files that belong to neither the version in use nor the one to return to. */
  async discardPlaintext(): Promise<void> {
    if (this.#options.decrypts.length > 0) await this.#directory.unstage();
  }

  async check(version: PrefixVersion, signal: AbortSignal): Promise<void> {
    const { check, env, timeoutMs, output } = this.#options;
    const { rollout, decrypted } = version;
    output.hasSecrets ||= decrypted !== undefined;
    if (this.#options.allowsCiphertext !== true) requireNoCiphertext(version, this.#directory.record?.paths ?? []);
    const path = await this.#directory.stage(this.#valid(version));
    this.#warnOfSecrets(version);
    if (check === undefined) return;
    this.#warnOfAbsolutePaths(filesOf(version));
    try {
      await runHook(check, { name: 'check', env: { ...env, SKERRY_DIR: path }, timeoutMs, signal, output });
    } catch (error) {
      // Stored values stay staged for the retry of their check. A candidate or a version with secrets is removed.
      if (rollout !== null || decrypted !== undefined) await this.#directory.unstage();
      throw error;
    }
  }

  /** A shutdown does not interrupt this step, because half a reload can leave the application in any state. */
  async activate(version: PrefixVersion): Promise<void> {
    const directory = this.#directory;
    const { reloader, log, output } = this.#options;
    const { digest, keyVersion, rollout, pending, decrypted } = version;
    const labels = { version: digest, keyVersion, rollout, ...(pending && { pending }) };
    output.hasSecrets ||= decrypted !== undefined;
    // The version that an earlier process left is activated without a check.
    this.#warnOfSecrets(version);
    const before = directory.current;
    const isFirst = before === null && directory.record === null;
    // The follower verifies only the active version, and no version is active while a failed reload is being retried.
    // This step therefore looks for damage itself.
    const damage = this.#hasReloadFailed ? await directory.damage() : null;
    if (damage !== null) this.#options.onRepair(damage);
    this.#hasReloadFailed = false;
    try {
      await this.#install(version);
    } catch (error) {
      // The application must not stay on a candidate because newer stored values cannot be written.
      if (await this.#returnToRecorded()) await this.#reload({});
      await this.discardPlaintext();
      throw error;
    }
    if (directory.current !== before) log('switched', `switched to ${describeVersion(labels)}`, labels);
    // A run with --once and without --reload leaves the reload pending for the next agent. The first version needs no
    // reload, because no application can have read earlier files.
    if (reloader === null && isFirst) directory.state.markReloaded();
    await this.#reload({ version: digest });
    output.hasSecrets = decrypted !== undefined || directory.record?.secrets !== undefined;
  }

  async keep(version: PrefixVersion): Promise<void> {
    const { cache, decrypts } = this.#options;
    const origin = this.#originOf(version);
    await this.#directory.save(this.#valid(version), origin);
    await cache?.save({ ...origin, values: version.values, decrypts });
  }

  /**
   * Removes the active candidate when the follower has no good stored version to activate. The link returns to the
   * recorded version. If there is none, `--dir` is left without files.
   */
  async withdraw(): Promise<void> {
    const directory = this.#directory;
    const { log } = this.#options;
    await this.#requireReload();
    await this.#returnToRecorded();
    await directory.withdraw();
    if (directory.current === null)
      log('switched', 'removed the candidate; there is no good stored version to return to');
    // The application may reject the remaining files, so a failed reload is only logged. The next activation reloads.
    await this.#reload({}).catch(({ message }: Error) => log('problem', message, { kind: 'activate' }));
  }

  /** Describes the damage of the active version, which `activate` then repairs, or returns null. */
  async verify(): Promise<string | null> {
    // A staged version may never be activated, even if it passed its check. Its decrypted files must not stay on disk.
    if (this.#directory.hasStaged) await this.discardPlaintext();
    await this.#options.cache?.maintain();
    const damage = await this.#directory.damage();
    if (damage === null) await this.#maintainReturn();
    else await this.#requireReload();
    return damage;
  }

  async #install(version: PrefixVersion): Promise<void> {
    const content = this.#valid(version);
    // Pending writes are installed like a candidate, so that they are never recorded.
    const isStored = version.rollout === null && version.pending !== true;
    if (isStored && (this.#options.hasBudget !== true || this.#isKnownGood(content)))
      return this.#directory.installStored(content, this.#originOf(version));
    await this.#directory.state.ensure();
    await this.#options.reloader?.prepare();
    await this.#directory.installCandidate(content, { isStored });
  }

  /** The cache holds a version that has started before. The follower does not keep it again, so its installation records it. */
  #isKnownGood(content: Content): boolean {
    if (this.#directory.record !== null) return this.#directory.isRecorded(content);
    return this.hasStartedFromCache && digestOf(content.values) === this.#cachedDigest;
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

  /**
   * Marks a reload as pending. A failure to write the mark is ignored: this process still remembers the reload, which
   * is lost only if the process dies before running it.
   */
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

  /**
   * Repairs the stored version to which the agent would return from a candidate. A failure is only logged, because the
   * active version is intact and need not be activated again. The next call retries.
   */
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

  /** Without a record, as after a reboot has emptied `--dir`, the cache supplies the initial values. Their activation decrypts them. */
  #startFromCache(): Inheritance {
    const { cache, log, decrypts, layers } = this.#options;
    if (cache === undefined) return {};
    const refuse = (problem: string): Inheritance => {
      log('problem', `cannot start from the cache ${cache.path}: ${problem}`, { kind: 'initial' });
      return {};
    };
    let cached: CachedVersion | null;
    try {
      cached = cache.read();
    } catch (error) {
      return refuse((error as Error).message);
    }
    if (cached === null) return {};
    const { values, decrypts: formats, ...origin } = cached;
    const foreign = this.#foreignSource(origin);
    if (foreign !== null) return refuse(`it holds ${foreign}`);
    if (needsHome(layers)) this.home ??= origin.home;
    this.#cachedOrigin = origin;
    const memory = origin.memory || undefined;
    if ([...values.keys()].some((name) => decryptedName(name, formats) !== decryptedName(name, decrypts)))
      return { ...refuse(otherFlags), memory };
    this.#cachedDigest = digestOf(values);
    log('cache', `found ${describeSaved(`in the cache ${cache.path}`, cache.savedMs)}`);
    return { initial: values, initialName: describeSaved('from the cache', cache.savedMs), memory };
  }

  /** A record that was made from the cache is newer than its values, so a cache of the same values has the true time. */
  #savedMsOf({ memory }: Origin): number | null {
    const { cache } = this.#options;
    try {
      if (memory !== '' && cache?.read()?.memory === memory) return cache.savedMs;
    } catch {
      // The next good version replaces a cache that cannot be used.
    }
    return this.#directory.recordSavedMs;
  }

  /** Describes the source of saved values if this agent follows another one, and otherwise returns null. */
  #foreignSource(origin: Origin): string | null {
    const home = this.home ?? origin.home;
    const [saved, own] = [origin, { ...this.#options, home }].map((one) => prefixesOf(one).join(', '));
    if (saved !== own) return `the keys of ${saved}`;
    const cluster = clusterOfMemory(origin.memory);
    return cluster === null || cluster === (this.#options.cluster ?? cluster) ? null : `the keys of cluster ${cluster}`;
  }

  get #savedOrigin(): Origin | null {
    return this.#directory.record ?? this.#cachedOrigin;
  }

  #recordedCluster(): string | null {
    return clusterOfMemory(this.#savedOrigin?.memory ?? '');
  }

  #originOf({ memory }: PrefixVersion): Origin {
    const { prefix, layers } = this.#options;
    const earlier = this.#savedOrigin;
    const saved =
      memory === '' && earlier !== null && this.#foreignSource(earlier) === null ? earlier.memory : undefined;
    return { prefix, layers, home: this.home, memory: memory || (saved ?? '') };
  }

  #valid(content: Content): Content {
    const prefixes = prefixesOf({ ...this.#options, home: this.home });
    const problem = fileSetProblem(filesOf(content), prefixes, this.#directory.layout.name);
    if (problem !== null) throw new Error(problem);
    return content;
  }

  /** Warns once of each file, for as long as the versions have it. */
  #warnOfSecrets(content: Content): void {
    const { log, command } = this.#options;
    const warnings = secretWarnings(content, { envFrom: command?.envFrom ?? [] });
    for (const [path, text] of warnings)
      if (!this.#warnedSecrets.has(path)) log('problem', `warning: ${text}`, { kind: 'ciphertext' });
    this.#warnedSecrets = new Set(warnings.keys());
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

export function describeVersion(
  labels: Pick<InstanceStatus, 'version' | 'keyVersion' | 'rollout' | 'pending'>,
): string {
  const { version, keyVersion, rollout, pending } = labels;
  if (version === null) return 'no version';
  const name = keyVersion === null ? version : `${version} (key version ${keyVersion})`;
  return rollout === null
    ? `${pending === true ? 'pending' : 'stored'} version ${name}`
    : `candidate ${name} of rollout ${rollout}`;
}
