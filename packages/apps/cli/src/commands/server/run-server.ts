import { exitCodes, startServer, type RunningServer, type ServerConfig, type RecoveryMode } from '@skerry/server';
import { compactFolder, canDowngrade } from '@skerry/storage-lmdb';
import { CliError } from '@skerry/processes';
import type { Terminal } from '../../shared/base/terminal.ts';
import { visible } from '../../shared/output/format.ts';
import { onHangUp } from './hang-up.ts';
import { nodeMemory } from './memory-limit.ts';
import { rebuildNode, setDataAside, type RebuildPeers } from './rebuild.ts';

export interface RunServerOptions {
  readonly terminal: Terminal;
  /**
   * If set, moves the data aside first and rejoins the region under a new identity. If null, starts with the existing
   * data.
   */
  readonly rebuild: RebuildPeers | null;
  /** The recovery mode for this start only, such as `--sole-survivor`. */
  readonly order: RecoveryMode | null;
  /** Reloads the settings. */
  readonly readConfig: () => Promise<ServerConfig>;
  /** The command line that would rebuild this node, for the operator to copy. */
  readonly rebuildHint: string;
}

/** The time beyond `stopMsMax` after which the process exits even if the shutdown is incomplete. */
const stopGraceMs = 2_000;

/** The warning that is printed before a start in each recovery mode. */
const startModeWarnings: Record<RecoveryMode, string> = {
  newRegion:
    'is creating the region without checking whether it exists on other voters; data that only unreachable ' +
    'voters have is lost',
  soleSurvivor: 'is continuing as the only member, with its own data; data that only the other members have is lost',
  restored:
    'is treating its data directory as a restored backup and will write under a new identity; it waits for all ' +
    'voters, and once it is ready, omit --restored from later starts',
};

/** Runs a node until it is stopped or fails, and resolves to the exit code of its process. */
export async function runServer(config: ServerConfig, options: RunServerOptions): Promise<number> {
  const { terminal } = options;
  const stop = stopSignal(terminal.interrupted);
  if (stop.aborted) return 0;
  if (options.order !== null) terminal.err(`${config.node} ${startModeWarnings[options.order]}\n`);
  try {
    const effective = options.rebuild === null ? config : await prepareRebuild(config, options.rebuild, terminal);
    return await runUntilStopped(effective, {
      terminal,
      stop,
      rebuilding: options.rebuild !== null,
      order: options.order,
      // Keep `join` and `bootstrap` as they were at startup, so that a reload does not see them as changed.
      readConfig: async () => ({
        ...(await options.readConfig()),
        join: effective.join,
        bootstrap: effective.bootstrap,
      }),
    });
  } catch (error) {
    return reportFailure(error, config, { ...options, what: 'cannot start' });
  }
}

/** Reports whether the previous release can open the data directory of a stopped node. Resolves to the exit code. */
export async function downgrade(config: ServerConfig, options: RunServerOptions): Promise<number> {
  const { terminal } = options;
  const directory = visible(config.dataFolder);
  let isPossible: boolean;
  try {
    isPossible = await canDowngrade(config.dataFolder);
  } catch (error) {
    return reportFailure(error, config, { ...options, what: 'cannot be downgraded' });
  }
  if (!isPossible) {
    terminal.err(
      `skerry: ${config.node} cannot be downgraded: the cluster version of ${directory} is 0.9, which 0.8 cannot read\n` +
        'Nothing was changed. Start this version again. To move the data to a new 0.8 cluster, use skerry backup save and ' +
        'skerry backup restore (docs/upgrading.md).\n',
    );
    return 1;
  }
  terminal.out(`${directory} is ready for version 0.8 and needed no conversion\n`);
  return 0;
}

/** Shrinks the database file of a stopped node. Resolves to the exit code. */
export async function compact(config: ServerConfig, options: RunServerOptions): Promise<number> {
  try {
    const { bytesBefore, bytesAfter } = await compactFolder(config.dataFolder);
    options.terminal.out(`compacted ${visible(config.dataFolder)} from ${bytesBefore} to ${bytesAfter} bytes\n`);
    return 0;
  } catch (error) {
    return reportFailure(error, config, { ...options, what: 'cannot be compacted' });
  }
}

async function prepareRebuild(config: ServerConfig, peers: RebuildPeers, terminal: Terminal): Promise<ServerConfig> {
  if (config.peers.length === 0)
    throw new CliError('cannot rebuild a node that has no peers: no other node has its data');
  const aside = setDataAside(config.dataFolder);
  terminal.err(aside === null ? `${config.dataFolder} contains no data yet\n` : `moved the old data to ${aside}\n`);
  const { config: joining, replica } = await rebuildNode(config, peers, terminal.interrupted);
  terminal.err(`${config.node} rejoined as replica ${replica} and will copy its data from the other members\n`);
  return joining;
}

interface Run {
  readonly terminal: Terminal;
  readonly stop: AbortSignal;
  readonly rebuilding: boolean;
  readonly order: RecoveryMode | null;
  readonly readConfig: () => Promise<ServerConfig>;
}

function runUntilStopped(
  config: ServerConfig,
  { terminal, stop, rebuilding, order, readConfig }: Run,
): Promise<number> {
  return new Promise((resolve, reject) => {
    const gone = new AbortController();
    const ends = AbortSignal.any([stop, gone.signal]);
    const starting = startServer(config, {
      order,
      memoryLimitBytes: nodeMemory().limitBytes,
      ownsProcess: true,
      onFatal: (fatal) => {
        terminal.err(`${config.node}: ${fatal.message}\n`);
        resolve(fatal.exitCode);
      },
    });
    onHangUp({
      reload: () => {
        starting.then((server) => server.reload(readConfig)).catch(() => {});
      },
      gone: () => {
        gone.abort();
      },
    });
    starting.then((server) => {
      if (rebuilding) reportCatchUp(server, terminal, ends);
      const stopNow = (): void => {
        // A stalled disk must not keep the process from exiting.
        setTimeout(() => {
          resolve(exitCodes.storageFailed);
        }, config.stopMsMax + stopGraceMs).unref();
        server.stop().then(() => {
          resolve(0);
        }, reject);
      };
      const end = (): void => void server.untilSafeToStop().then(stopNow, reject);
      if (ends.aborted) end();
      else ends.addEventListener('abort', end, { once: true });
    }, reject);
  });
}

const catchUpPollMs = 500;

/** Reports a rebuild's progress until the node has applied everything that its leaders have committed. */
function reportCatchUp(server: RunningServer, terminal: Terminal, stop: AbortSignal): void {
  const timer = setInterval(() => {
    const { partitions } = server.status();
    const applied = partitions.reduce((sum, partition) => sum + partition.applied, 0);
    const committed = partitions.reduce((sum, partition) => sum + partition.commit, 0);
    const done =
      partitions.length > 0 &&
      partitions.every(({ leader, applied: at, commit }) => leader !== null && at > 0 && at >= commit);
    if (terminal.errIsTty) terminal.err(`\rrebuilding: applied ${applied} of ${committed} entries`);
    if (!done && !stop.aborted) return;
    clearInterval(timer);
    if (done) terminal.err(`${terminal.errIsTty ? '\n' : ''}rebuilt: applied ${applied} entries\n`);
  }, catchUpPollMs);
  timer.unref();
}

function reportFailure(
  error: unknown,
  config: ServerConfig,
  { terminal, rebuildHint, what }: RunServerOptions & { readonly what: string },
): number {
  const { name, message, code, where, isUntimely } = error as Error & {
    code?: string;
    where?: string;
    isUntimely?: boolean;
  };
  const say = (text: string): void => {
    terminal.err(`skerry: ${config.node} ${what}: ${visible(text)}\n`);
  };
  if (name === 'StorageCorruptError' || code === 'IDENTITY_MISMATCH') {
    say(`its data in ${config.dataFolder} is corrupt${where === undefined ? '' : ` (${where})`}: ${message}`);
    terminal.err(`Nothing was changed. To rebuild the node from its peers, run:\n  ${rebuildHint}\n`);
    return exitCodes.storageCorrupt;
  }
  if (name === 'FolderSettingsError' || name === 'CertificateError' || name === 'ConfigError') {
    say(message);
    // A service manager does not restart a node after an error in its configuration.
    return isUntimely === true ? 1 : exitCodes.config;
  }
  if (name === 'StorageFailedError' || code === 'DISK_FULL') {
    say(code === 'DISK_FULL' ? message : `the disk failed: ${message}`);
    return exitCodes.storageFailed;
  }
  if (code === 'EADDRINUSE') {
    say(`${message}; another process is listening on that port`);
    return 1;
  }
  say(message);
  return name === 'StorageOpenError' || code !== undefined ? 1 : exitCodes.invariant;
}

/**
 * Returns the signal that stops a node. Normally that is the user's interrupt. Under a supervisor, detected by its IPC
 * channel, the node stops on SIGTERM or when the supervisor exits. It then ignores Ctrl-C, because the supervisor
 * receives that too and stops its nodes in order.
 */
function stopSignal(interrupted: AbortSignal): AbortSignal {
  if (process.channel === undefined) return interrupted;
  const abort = new AbortController();
  const stop = (): void => {
    abort.abort();
  };
  process.on('SIGTERM', stop);
  process.on('disconnect', stop);
  // Listening on the channel would keep the process alive after the node has stopped.
  process.channel?.unref();
  // A SIGTERM that arrived while the settings were read has reached only `interrupted`.
  if (!process.connected || interrupted.aborted) stop();
  return abort.signal;
}
