import { access, constants } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@skerry/client';
import {
  followPrefix,
  type EncryptedValue,
  type FollowPrefixOptions,
  type InstanceProblem,
  type PrefixFollower,
  type PrefixVersion,
  type RolloutOptions,
} from '@skerry/config';
import { CliError, exitCode } from '@skerry/processes';
import { CommandOutput } from './command-output.ts';
import { Supervision, type SignalSource, type SupervisionOptions } from './command/supervision.ts';
import { decrypterOf, formatsOf, type DecryptionOptions } from './decryption.ts';
import { directoryWarnings } from './directory-warnings.ts';
import { probeHealth } from './hooks.ts';
import { Installer, type Inheritance, type InstallerOptions } from './installer.ts';
import { needsHome, prefixesOf } from './layers.ts';
import type { MetricsAddress } from './metrics.ts';
import { Reloader } from './reloader.ts';
import { requireSops } from './sops.ts';
import { StatusLog } from './status-log.ts';
import { VersionCache } from './version-cache.ts';
import { VersionedDirectory, type DirectoryOptions } from './versioned-directory.ts';

export interface RestartOptions {
  /** `followPrefix` has the defaults. */
  readonly restartLimits: Pick<FollowPrefixOptions, 'startTimeoutMs' | 'minHealthyMs' | 'maxUnavailable'>;
  /** Null without a command. */
  readonly command: SupervisionOptions | null;
}

export interface AgentOptions
  extends
    Omit<InstallerOptions, 'reloader' | 'onRepair' | 'decrypts' | 'output' | 'hasBudget' | 'command'>,
    Omit<DirectoryOptions, 'onCleanupError' | 'decrypts'>,
    DecryptionOptions,
    RestartOptions,
    SignalSource,
    Omit<RolloutOptions, 'health'> {
  readonly dir: string;
  /** The value of `--cache`. */
  readonly cacheDir: string | undefined;
  readonly reload: string | undefined;
  readonly health: string | undefined;
  readonly logCommandOutput: boolean;
  /** False with `--local`. */
  readonly consistent?: boolean;
  readonly metrics: MetricsAddress | null;
  /** With `--once`, how long to wait for Skerry. Otherwise null. */
  readonly onceTimeoutMs: number | null;
  /** Connects with this home region, and only to this cluster. Null selects the default. */
  readonly connect: (home: string | null, cluster: string | null) => Promise<Client>;
  /** The descriptors above standard error that the process has inherited. The command gets them. */
  readonly descriptors: readonly number[];
  readonly signal: AbortSignal;
}

/**
 * Problems of these kinds are separate events, so each is logged. Other kinds recur with each retry, and are logged
 * only when their message changes.
 */
const eventKinds: ReadonlySet<InstanceProblem['kind']> = new Set([
  'candidate',
  'repair',
  'reset',
  'empty',
  'start',
  'slot',
]);
const withoutInit =
  'warning: as process 1, the agent cannot reap the children of commands that time out; start it with an init, as in: tini -s -- skerry agent';
const wrongClusterRemedy =
  'The files stay as they are. Correct the endpoints, or restart the agent with --cluster NAME to take the values of that cluster';
const pollMs = 50;
/** A node's restart or an election interrupts the contact for less than this. */
const silenceMsMax = 3_000;
const contactCheckMs = 500;
const lossMessages = {
  silent: 'no contact with Skerry; the files stay as they are',
  refused: 'Skerry refuses this agent; the files stay as they are',
} as const;
/**
 * A supervisor signals the agent and its commands at almost the same time, but in no fixed order. The agent therefore waits this long
 * before it reports a candidate's failed step. If the agent's own signal arrives meanwhile, the rollout sees a stop instead of a failure.
 */
const signalSkewMs = 200;

/**
 * Runs until `signal` aborts, until the command has exited for good or, with `--once`, until the directory has a version.
 * Resolves with the exit code.
 */
export async function runAgent(options: AgentOptions): Promise<number> {
  if (options.sops) await requireSops(options);
  const directory = await VersionedDirectory.open(options.dir, {
    ...options,
    decrypts: formatsOf(options),
    onCleanupError: ({ message }) =>
      options.log('problem', `cannot remove an old version: ${message}`, { kind: 'cleanup' }),
  });
  let cache: VersionCache | undefined;
  try {
    if (options.cacheDir !== undefined) cache = await VersionCache.open(options.cacheDir, options);
    const stopped = new AbortController();
    const signal = AbortSignal.any([options.signal, stopped.signal]);
    return await new Agent(directory, { ...options, cache, signal }, () => stopped.abort()).run();
  } finally {
    cache?.close();
    directory.close();
  }
}

class Agent {
  readonly #directory: VersionedDirectory;
  readonly #options: AgentOptions;
  readonly #installer: Installer;
  readonly #output: CommandOutput;
  /** Null without a command. */
  readonly #supervision: Supervision | null;
  readonly #hasBudget: boolean;
  /** Aborts, with the reason, when the command has exited or cannot start, and there is no version to return to. */
  readonly #commandEnded = new AbortController();
  #client: Client | null = null;
  #follower: PrefixFollower | null = null;
  #isInStep = false;
  /** The number of files that are being decrypted. */
  #decrypting = 0;
  #hasExplainedSilence = false;
  /** When the last attempt to read failed, if Skerry refused the token. */
  #refusedMs: number | null = null;
  /** How often each kind of problem has occurred. */
  readonly #counts = new Map<InstanceProblem['kind'], number>();
  /**
   * The last problem of each kind since the status was last healthy. It keeps retries from logging the same problem
   * again.
   */
  readonly #problems = new Map<InstanceProblem['kind'], InstanceProblem>();

  /** `stop` aborts the signal of `options`. */
  constructor(directory: VersionedDirectory, options: AgentOptions, stop: () => void) {
    this.#directory = directory;
    this.#options = options;
    const { reload: command } = options;
    const stateDirectory = directory.state.path;
    const output = new CommandOutput(options.logCommandOutput ? options.log : null);
    this.#output = output;
    const reloader = command === undefined ? null : new Reloader({ ...options, command, stateDirectory, output });
    this.#supervision =
      options.command &&
      new Supervision(options.command, {
        ...options,
        directory,
        reloader,
        stop,
        awaitSignals: () => this.#awaitSignals(),
        onExit: ({ reason }) => void (options.signal.aborted || this.#follower?.exited(reason)),
      });
    this.#hasBudget = options.command !== null || options.restartLimits.maxUnavailable !== undefined;
    this.#installer = new Installer(directory, {
      ...options,
      decrypts: formatsOf(options),
      output,
      hasBudget: this.#hasBudget,
      reloader: options.command === null ? reloader : null,
      onRepair: (message) => this.#onProblem({ kind: 'repair', message }),
    });
  }

  async run(): Promise<number> {
    const { prefix, onceTimeoutMs, log } = this.#options;
    const stopMetrics = await this.#serveMetrics();
    try {
      const { path, layout } = this.#directory;
      log('started', `keeping ${prefix} in ${path}`, { prefix, dir: path, layout: layout.name });
      if (process.pid === 1 && onceTimeoutMs === null) log('problem', withoutInit, { kind: 'init' });
      const isNotified = this.#options.reload !== undefined || this.#supervision !== null;
      const use = { layout: this.#options.layout, isNotified };
      for (const { kind, message } of directoryWarnings(this.#directory, use)) log('problem', message, { kind });
      await this.#warnOfIdentity();
      await this.#supervision?.takeOver();
      const inherited = await this.#installer.start();
      const options = this.#followOptions(inherited);
      this.#follower = followPrefix(() => this.#connect(), options);
      if (onceTimeoutMs !== null) await this.#syncOnce(this.#follower, onceTimeoutMs);
      else await this.#logContact(this.#follower);
      // An agent that was waiting for the first keys has left an empty version, which is not checked again.
      const hasOnlyEmpty = this.#directory.record?.paths.length === 0 && this.#follower.status.pending !== true;
      const isStillEmpty = inherited.initial?.size === 0 && hasOnlyEmpty;
      if (onceTimeoutMs !== null && isStillEmpty) throw new CliError(this.#noKeys(), exitCode.refused);
    } finally {
      stopMetrics();
      // The stop notice is stored first, and its health check needs the command.
      await this.#follower?.close();
      await this.#supervision?.supervisor.stop();
      await this.#installer.discardPlaintext();
    }
    const { signal: ended } = this.#commandEnded;
    if (ended.aborted) return this.#conclude(String(ended.reason));
    const failure = this.#supervision?.failedStop ?? null;
    if (failure !== null) return this.#logExit(failure.status, failure.reason);
    log('stopped', 'stopped');
    return exitCode.valid;
  }

  /** Logs why the agent ends without a signal, and returns the exit code. */
  #conclude(reason: string): number {
    const isRefused = this.#problems.has('check') || this.#problems.has('activate');
    const ownCode = isRefused ? exitCode.refused : this.#isDenied ? exitCode.failure : exitCode.timeout;
    const status = this.#supervision?.supervisor.lastExit?.status;
    // The follower knows only that no values have arrived in time.
    const denial = status === undefined && !isRefused && this.#isDenied ? this.#problems.get('unreachable') : undefined;
    return this.#logExit(status ?? ownCode, denial?.message ?? reason);
  }

  #logExit(code: number, reason: string): number {
    this.#options.log('stopped', `stopped with exit code ${code}: ${reason}`, { code, reason });
    return code;
  }

  get #isDenied(): boolean {
    return /^(FORBIDDEN|UNAUTHENTICATED|WRONG_CLUSTER)$/.test(this.#problems.get('unreachable')?.code ?? '');
  }

  /**
   * Warns if the age identity file is unreadable. This is not an error, because another service may write the file
   * later, and an agent that still has its decrypted files does not need it.
   */
  async #warnOfIdentity(): Promise<void> {
    const { ageIdentity, log } = this.#options;
    if (ageIdentity === null) return;
    await access(ageIdentity, constants.R_OK).catch(({ code }: NodeJS.ErrnoException) =>
      log('problem', `warning: the identity file ${ageIdentity} cannot be read (${code})`, { kind: 'identity' }),
    );
  }

  async #connect(): Promise<Client> {
    const { connect, layers, home } = this.#options;
    const client = await connect(this.#installer.home ?? home, this.#installer.cluster);
    if (needsHome(layers)) this.#installer.home ??= client.home;
    return (this.#client = client);
  }

  /** Logs when Skerry becomes unreachable or refuses the token, and when it is back, until the agent stops. */
  async #logContact(follower: PrefixFollower): Promise<void> {
    const { log } = this.#options;
    const signal = AbortSignal.any([this.#options.signal, this.#commandEnded.signal]);
    let loadingMs = performance.now();
    for (let logged: string | null = null; !signal.aborted;) {
      // The follower counts contact only once it has the whole prefix, which can take minutes on a slow link.
      if (this.#client?.connection && !this.#problems.has('unreachable')) loadingMs = performance.now();
      const { sinceContactMs } = follower;
      const isLost = (sinceContactMs ?? performance.now() - loadingMs) > silenceMsMax;
      const sinceRefusalMs = this.#refusedMs === null ? Infinity : performance.now() - this.#refusedMs;
      const isRefused = sinceRefusalMs < (sinceContactMs ?? Infinity);
      const loss = isLost ? lossMessages[isRefused ? 'refused' : 'silent'] : null;
      if (loss !== null && loss !== logged) log('problem', loss, { kind: 'unreachable' });
      else if (loss === null && logged !== null) log('connected', 'in contact with Skerry');
      logged = loss;
      await delay(contactCheckMs, undefined, { signal }).catch(() => {});
    }
  }

  /**
   * Checks a version. An empty first version usually means a mistyped prefix, or a node that lost its data. It is
   * refused with `--once`, so that an init container fails. It is also refused if it would replace files whose key
   * versions (the follower's `memory`) are unknown. Values from the cache count as a version only once they are
   * in use, and never with `--once`.
   */
  async #check(version: PrefixVersion, signal: AbortSignal, { initial, memory }: Inheritance): Promise<void> {
    const { onceTimeoutMs, log } = this.#options;
    const hasVersion = this.#follower?.status.version != null;
    const isFirst = this.#installer.hasStartedFromCache
      ? onceTimeoutMs !== null || !hasVersion
      : initial === undefined && !hasVersion;
    if (version.values.size === 0 && isFirst) {
      const problem = this.#noKeys();
      if (onceTimeoutMs !== null || (memory === undefined && this.#directory.current !== null))
        throw new Error(problem);
      log('problem', `${problem} yet`, { kind: 'check' });
    }
    this.#supervision?.supervisor.check(version);
    await this.#installer.check(version, signal);
  }

  #activate(version: PrefixVersion, closed: AbortSignal): Promise<void> {
    const install = (): Promise<void> => this.#installer.activate(version);
    return this.#supervision?.supervisor.activate(version, install, closed) ?? install();
  }

  async #verify(): Promise<string | null> {
    const damage = await this.#installer.verify();
    this.#supervision?.onVerified(damage);
    return damage;
  }

  #noKeys(): string {
    return `there are no keys under ${prefixesOf({ ...this.#options, home: this.#installer.home }).join(' or ')}`;
  }

  #followOptions(inherited: Inheritance): FollowPrefixOptions {
    const { prefix, layers, instance, health, healthIntervalMs, healthTimeoutMs, healthMisses, log } = this.#options;
    const { command, restartLimits } = this.#options;
    const statusLog = new StatusLog(log);
    return {
      ...inherited,
      ...(this.#installer.hasStartedFromCache && { initialWaitMs: this.#options.onceTimeoutMs ?? silenceMsMax }),
      ...restartLimits,
      ...(command !== null && {
        command: {
          waitMs: command.waitMs,
          stopTimeoutMs: command.stopTimeoutMs,
          isRunning: () => this.#supervision?.supervisor.isRunning === true,
          onEnd: (reason) => this.#commandEnded.abort(reason),
        },
        restarts: (version) => this.#supervision?.supervisor.restarts(version) ?? true,
      }),
      // With --cluster, the client rejects every other cluster.
      keepCluster: this.#options.cluster === null,
      consistent: this.#options.consistent,
      decrypt: (ciphertext, value) => this.#decrypt(ciphertext, value),
      decryptFormats: formatsOf(this.#options),
      prefix,
      layers: layers.length === 0 ? undefined : layers,
      instance,
      register: this.#options.onceTimeoutMs === null,
      health: health === undefined ? undefined : (signal) => this.#probe(health, signal),
      healthIntervalMs,
      healthTimeoutMs,
      healthMisses,
      check: (version, signal) => this.#step(this.#check(version, signal, inherited), version),
      activate: (version, closed) => this.#step(this.#activate(version, closed), version),
      keep: (version) => this.#step(this.#installer.keep(version), version),
      withdraw: () => this.#installer.withdraw(),
      verify: this.#options.onceTimeoutMs === null ? () => this.#verify() : undefined,
      onStatus: (status) => {
        // A run of --once explains its outcome with these problems.
        if (status.state === 'healthy' && this.#options.onceTimeoutMs === null) this.#problems.clear();
        statusLog.write(status);
      },
      onProblem: (problem) =>
        this.#onProblem(
          problem.code === 'WRONG_CLUSTER'
            ? { ...problem, message: `${problem.message}. ${wrongClusterRemedy}` }
            : problem,
        ),
      onResolved: ({ kind, message }) => {
        // The same problem must be logged again if it returns.
        this.#problems.delete(kind);
        log('resolved', message, { kind });
      },
    };
  }

  #onProblem(problem: InstanceProblem): void {
    const { kind, message, code } = problem;
    if (kind === 'unreachable')
      this.#refusedMs = code === 'UNAUTHENTICATED' || code === 'FORBIDDEN' ? performance.now() : null;
    this.#counts.set(kind, this.#countOf(kind) + 1);
    if (eventKinds.has(kind) || this.#problems.get(kind)?.message !== message)
      this.#options.log('problem', message, problem);
    this.#problems.set(kind, problem);
    this.#explainSilence(message);
  }

  #countOf(kind: InstanceProblem['kind']): number {
    return this.#counts.get(kind) ?? 0;
  }

  #explainSilence(failure: string): void {
    const { logCommandOutput, log } = this.#options;
    // The command writes to the agent's own streams, so its output is never discarded.
    if (this.#supervision?.supervisor.lastExit != null) return;
    const isDiscarded = / exited with \d/.test(failure) && (this.#output.hasSecrets || failure.includes('sops exited'));
    if (!isDiscarded || logCommandOutput || this.#hasExplainedSilence) return;
    this.#hasExplainedSilence = true;
    log('problem', 'the output was discarded, because it could contain a secret; --log-command-output logs it', {
      kind: 'output',
    });
  }

  async #decrypt(ciphertext: Uint8Array, value: EncryptedValue): Promise<Uint8Array | string> {
    this.#decrypting++;
    try {
      return await decrypterOf({ ...this.#options, onOutput: this.#output.onOutput })(ciphertext, value);
    } finally {
      this.#decrypting--;
    }
  }

  #probe(probe: string, signal: AbortSignal): Promise<void> {
    const env = { ...this.#options.env, SKERRY_DIR: this.#directory.path };
    return probeHealth(probe, { env, signal, output: this.#output });
  }

  async #step(step: Promise<void>, { rollout }: PrefixVersion): Promise<void> {
    this.#isInStep = true;
    try {
      await step;
    } catch (error) {
      if (rollout !== null) await delay(signalSkewMs);
      throw error;
    } finally {
      this.#isInStep = false;
    }
  }

  /** Stored values that are starting do not wait, because they could meanwhile count as started, and become the last good version. */
  async #awaitSignals(): Promise<void> {
    const status = this.#follower?.status;
    if (status?.starting !== true || status.rollout !== null) await delay(signalSkewMs);
  }

  /** The timeout limits the wait for Skerry. It does not interrupt a decryption, a check or a reload. */
  async #syncOnce(follower: PrefixFollower, timeoutMs: number): Promise<void> {
    const { signal, log } = this.#options;
    const deadlineMs = performance.now() + timeoutMs;
    // The activation of the cache begins at the deadline, if Skerry has not responded by then.
    const isCacheDue = (): boolean =>
      this.#installer.hasStartedFromCache && follower.status.version === null && !this.#problems.has('activate');
    do {
      const reason = await Promise.race([follower.synced, delay(pollMs, undefined, { signal, ref: false })]);
      if (reason === null) return;
      // `synced` may stay pending while the follower retries a failed check, so the reported problem ends the wait too.
      const failure = reason ?? this.#problems.get('check')?.message;
      if (failure !== undefined) throw new CliError(failure, exitCode.refused);
    } while (
      this.#isInStep ||
      this.#decrypting > 0 ||
      isCacheDue() ||
      (performance.now() < deadlineMs && !this.#isDenied)
    );
    const failure = this.#problems.get('activate');
    if (failure !== undefined) throw new CliError(failure.message, exitCode.refused);
    const problem = this.#problems.get('unreachable') ?? this.#problems.get('behind');
    const why = problem?.message ?? `Skerry did not respond within ${timeoutMs} ms`;
    if (follower.status.version === null)
      throw new CliError(`no version is available: ${why}`, this.#isDenied ? exitCode.failure : exitCode.timeout);
    log('problem', `keeping the version on disk: ${why}`, { kind: 'unreachable' });
  }

  async #serveMetrics(): Promise<() => void> {
    if (this.#options.metrics === null) return () => {};
    const { serveMetrics } = await import('./metrics.ts');
    return serveMetrics(this.#options.metrics, () => ({
      status: this.#follower?.status ?? null,
      sinceContactMs: this.#follower?.sinceContactMs ?? null,
      repairs: this.#countOf('repair'),
      startFailures: this.#hasBudget ? this.#countOf('start') : null,
      restarts: this.#supervision && Math.max(0, this.#supervision.supervisor.starts - 1),
    }));
  }
}
