import { randomBytes } from 'node:crypto';
import { nodeId, regionId, replicaId } from '@skerry/base';
import { isPurgeable } from '@skerry/delivery-records';
import {
  NodeCore,
  storedOutdatedBy,
  type NodeStatus,
  type CoreOptions,
  type Storage,
  type StorageEvents,
} from '@skerry/replica';
import { directoryIdOf, openStorage, retireFolder, wasLeftOpen } from '@skerry/storage-lmdb';
import type { Logger } from 'pino';
import {
  accessEnabledKey,
  fatalOf,
  readClocks,
  RulesCache,
  systemRuntime,
  type Fatal,
  type NotReadyReason,
  type NodeCoreLike,
} from '@skerry/node';
import { certificatesOf, watchCertificateFiles } from './node/certificates.ts';
import { configuredRelease } from './config/cluster-version.ts';
import { ConfigError, type ServerConfig } from './config/config.ts';
import { accessControlProblem, peerHost } from './config/exposure.ts';
import { intervalKeysMax } from './runtime/heap.ts';
import { lostDataDirectory, outdatedDataDirectory } from './lifecycle/directory-reasons.ts';
import { claimDataDirectory, DataDirectoryMismatchError } from './lifecycle/owner.ts';
import {
  hasJoined,
  readDirectoryState,
  isSoleSurvivorDone,
  setSoleSurvivorDone,
  markBootstrapped,
  markJoining,
  markDataLost,
  markCaughtUp,
  type DirectoryState,
} from './lifecycle/directory-state.ts';
import { checkMigration } from './lifecycle/migration-check.ts';
import { helloOf, type NodeServerParts } from './lifecycle/node-parts.ts';
import type { FrontEndUrls } from './front-ends/front-ends.ts';
import { openLog } from './runtime/log.ts';
import { lowMemoryWarnings } from './runtime/low-memory.ts';
import { OpenFiles } from './runtime/open-files.ts';
import { NodeServer, type NodeStorage, type Urls } from './node/node-server.ts';
import { listenForPeers } from './peers/listener.ts';
import { cryptoRandom } from './runtime/random.ts';
import { linkHasLog, loadLink } from './links/region-link.ts';
import { reload } from './node/reload.ts';
import { NodeApplyWatch } from './watchdog/node-apply-watch.ts';
import { defaultClusterName } from './config/fields.ts';

/** A node that has started. */
export interface RunningServer extends Urls, FrontEndUrls {
  status(): NodeStatus;
  /** Applies the reloadable settings that `read` returns; see {@link reload}. */
  reload(read: () => Promise<ServerConfig>): Promise<void>;
  /** Keeps serving until no partition would lose its quorum without this node, for at most `stopWaitMsMax`. */
  untilSafeToStop(): Promise<void>;
  /**
   * Shuts down gracefully, so that no client call fails: transfers leadership, finishes open requests, and makes queued
   * writes durable.
   */
  stop(): Promise<void>;
  /** Stops abruptly, like a crash. Acknowledged writes are on disk. */
  kill(): Promise<void>;
}

/** Components that a test can replace. */
export interface ServerParts {
  readonly version?: string;
  readonly log?: Logger;
  readonly openStorage?: (events: StorageEvents) => Promise<NodeStorage>;
  readonly makeCore?: (options: CoreOptions, storage: Storage) => NodeCoreLike;
}

/**
 * A recovery flag for one start. It states a fact that the operator knows and no node can determine:
 *
 * - `newRegion`: create the region without checking whether it exists on the other voters.
 * - `soleSurvivor`: continue the region with this node's data, and remove all other members.
 * - `restored`: the data directories of all nodes in the region were restored from backups, so the region uses new
 *   writer IDs.
 */
export type RecoveryMode = 'newRegion' | 'soleSurvivor' | 'restored';

export interface ServerEvents {
  /** Called when the node has stopped after a fatal error. Its process must exit with `fatal.exitCode`. */
  readonly onFatal: (fatal: Fatal) => void;
  /** The operator's recovery flag for this start. Default: none. */
  readonly order?: RecoveryMode | null;
  /** The memory that the node and its workers may use, for the warning that it is too little. Default: no limit. */
  readonly memoryLimitBytes?: number;
  /** The node has the process to itself, so a log entry that never finishes may end it. Default false. */
  readonly ownsProcess?: boolean;
}

/**
 * Opens the data directory and the ports, and starts the node. The node takes ownership of `config`, and modifies it on
 * a reload.
 *
 * On failure, nothing is left open, and the promise rejects with:
 * - `CertificateError`, before anything is changed
 * - `ConfigError`, if the node would listen beyond loopback without access control
 * - `StorageOpenError` or `StorageCorruptError`, if the data directory is unusable
 * - `DataDirectoryMismatchError`, if the data directory belongs to another node or does not fit `order`
 * - the operating system's error, if a port cannot be opened
 */
export async function startServer(
  config: ServerConfig,
  { onFatal, order: recovery = null, memoryLimitBytes = Infinity, ownsProcess = false }: ServerEvents,
  parts: ServerParts = {},
): Promise<RunningServer> {
  const { log, logLinesDropped } =
    parts.log === undefined ? openLog(config) : { log: parts.log, logLinesDropped: () => 0 };
  for (const { what, todo } of lowMemoryWarnings(config.node, memoryLimitBytes)) log.warn(`${what} ${todo}`);
  let hasEnded = false;
  let restarted = Promise.resolve();
  // A node that has lost its data or stands aside runs fewer parts, so it starts again, and finds that state in its directory.
  const onUnfit = (): void => {
    restarted = restart().catch((error: unknown) => onFatal(fatalOf(error)));
  };
  const restart = async (): Promise<void> => {
    await node.kill();
    if (!hasEnded) node = await startNode(config, { ...context, recovery: null }, parts);
  };
  const end = async (how: 'stop' | 'kill'): Promise<void> => {
    hasEnded = true;
    await restarted;
    await node[how]();
  };
  const context = { log, logLinesDropped, memoryLimitBytes, ownsProcess, onFatal, onUnfit };
  let node = await startNode(config, { ...context, recovery }, parts);
  return {
    ...node,
    status: () => node.status(),
    reload: (read) => node.reload(read),
    untilSafeToStop: () => node.untilSafeToStop(),
    stop: () => end('stop'),
    kill: () => end('kill'),
  };
}

interface StartContext extends Pick<
  NodeServerParts,
  'log' | 'logLinesDropped' | 'memoryLimitBytes' | 'onFatal' | 'onUnfit'
> {
  readonly recovery: RecoveryMode | null;
  readonly ownsProcess: boolean;
}

async function startNode(
  config: ServerConfig,
  { recovery, ownsProcess, ...context }: StartContext,
  parts: ServerParts,
): Promise<RunningServer> {
  const { log } = context;
  const certificates = await certificatesOf(config);
  const makeLink = await loadLink(config);
  const early: EarlyEvents = { full: false, isStalled: false, problem: null, server: null };
  const fail = (problem: Error): void => {
    early.problem ??= problem;
    early.server?.fail(problem);
  };
  const events: StorageEvents = {
    onFull: (full, isStalled = full) => {
      early.full = full;
      early.isStalled = isStalled;
      early.server?.setStorageFull(full, isStalled);
    },
    onCorrupt: fail,
    onFailed: fail,
  };
  const open = (): Promise<NodeStorage> =>
    parts.openStorage?.(events) ??
    openStorage({
      folder: config.dataFolder,
      journalFileBytes: config.journalFileBytes,
      events,
      onOpenToOthers: (warning) => log.warn(warning),
      beforeMigration: (data, identity) =>
        checkMigration({ config, own: helloOf({ config, storage: { identity } }), certificates, makeLink, log }, data),
    });
  const wasUnclean = wasLeftOpen(config.dataFolder);
  const storage = config.autoJoin && recovery === null ? await openUnlessOutdated(config, open, log) : await open();
  const openFiles = new OpenFiles(config.node, log);
  const server = new NodeServer({
    config,
    version: parts.version ?? '0.9.0',
    storage,
    makeLink,
    openFiles,
    certificates,
    ...context,
  });
  const applyWatch = ownsProcess
    ? new NodeApplyWatch({ config, log, wasUnclean, status: () => server.status() })
    : undefined;
  try {
    claimDataDirectory(config, storage, storage.identity.replica);
    const hasStoredRules = new RulesCache(storage).read()?.has(accessEnabledKey) === true;
    const unprotected = accessControlProblem(config, { hasStoredRules });
    if (unprotected !== null) throw new ConfigError([unprotected]);
    const startState = await resolveStartState(config, storage, recovery);
    if (peerHost(config) !== config.host)
      log.info('the peer port listens on loopback only, because tlsProxy is set, and peers and regions are empty');
    const peerListener = await listenForPeers({
      host: peerHost(config),
      port: config.peerPort,
      descriptors: openFiles.budget.peers,
      limits: config.peerLimits,
      certificates,
      features: () => server.features,
      acceptor: () => server.peerAcceptor,
      link: () => server.linkUpgrade,
    });
    const urls = await server.listen(peerListener);
    if (certificates !== null) watchCertificateFiles(certificates, config, log);
    const makeCore = parts.makeCore ?? ((options, source) => new NodeCore(options, source, readClocks(systemRuntime)));
    const startCore = (isJoining: boolean): void => {
      const founders = hasJoined(storage) ? [] : config.bootstrap;
      const isSoleVoter = recovery === 'soleSurvivor';
      const restored = recovery === 'restored' ? { restoredAs: replicaId(randomBytes(6).readUIntBE(0, 6)) } : {};
      const options = coreOptions({ ...config, bootstrap: founders }, storage, urls);
      const hasFrontEnd = config.etcdPort !== null || config.consulPort !== null;
      const initialRelease = configuredRelease(config.clusterVersion);
      const core = makeCore(
        {
          ...options,
          history: config.history,
          voting: config.voting,
          ...(initialRelease !== null && { initialRelease }),
          intervalKeysMax: intervalKeysMax(),
          hasFrontEnd,
          isSoleVoter,
          isNewRegion: recovery === 'newRegion',
          applyWatch,
          directoryId: parts.openStorage === undefined ? directoryIdOf(config.dataFolder) : undefined,
          ...restored,
        },
        storage,
      );
      early.server = server;
      if (early.full) server.setStorageFull(true, early.isStalled);
      if (early.problem !== null) server.fail(early.problem);
      server.start(core, isJoining ? () => markCaughtUp(storage) : null);
      if (isSoleVoter) void server.recoverAsSoleSurvivor();
      log.info({ ...urls, replica: storage.identity.replica }, 'node started');
    };
    const warnOfName = (): void => {
      const warning = defaultNameWarning(config.cluster);
      if (warning !== null) log.warn(warning);
    };
    if (recovery === 'newRegion') warnOfName();
    if (startState.kind === 'member' || startState.kind === 'joins') startCore(startState.kind === 'joins');
    else {
      const failStart = (error: unknown): void => server.failBeforeStart(error);
      const startAfter = (written: Promise<void>, isJoining: boolean): void =>
        void written.then(() => startCore(isJoining)).catch(failStart);
      server.checkBootstrap(lossOf(startState, config), {
        agreed: () => {
          warnOfName();
          startAfter(markBootstrapped(storage), false);
        },
        lost: (by) => {
          if (config.autoJoin) startAfter(markJoining(storage), true);
          else markDataLost(storage, by).catch(failStart);
        },
        unknown: () => {
          if (config.autoJoin) startAfter(markJoining(storage), true);
        },
      });
    }
    const { access, origins } = server;
    return {
      ...urls,
      status: () => server.status(),
      reload: (read) => reload({ config, log, certificates, access, origins }, read),
      untilSafeToStop: () => server.maintenance.untilSafeToStop(),
      stop: () => server.stop().finally(() => applyWatch?.close()),
      kill: () => server.terminate().finally(() => applyWatch?.close()),
    };
  } catch (error) {
    applyWatch?.close();
    await server.terminate();
    throw error;
  }
}

/** Implements `autoJoin` for an older copy: sets the data aside as `--rebuild` does, and opens an empty directory that joins. */
async function openUnlessOutdated(
  config: ServerConfig,
  open: () => Promise<NodeStorage>,
  log: Logger,
): Promise<NodeStorage> {
  const found = await open();
  const peer = storedOutdatedBy(found);
  if (peer === null) return found;
  try {
    claimDataDirectory(config, found, found.identity.replica);
  } finally {
    await found.close();
  }
  const aside = retireFolder(config.dataFolder);
  log.warn(
    { peer, aside },
    `autoJoin: ${config.node} has lost its data, because its data directory is an older copy. Keep ${aside} until you have checked that the region lacks no data`,
  );
  const empty = await open();
  await markJoining(empty).catch(async (error: unknown) => {
    await empty.close();
    throw error;
  });
  return empty;
}

function lossOf(state: DirectoryState, config: ServerConfig): NotReadyReason | null {
  if (state.kind === 'outdated') return outdatedDataDirectory(config, state.knownBy);
  return state.kind === 'lost' ? lostDataDirectory(config, state.knownBy) : null;
}

/**
 * Reads the node's membership state from the data directory, and applies the operator's recovery flag, if there is one.
 */
async function resolveStartState(
  config: ServerConfig,
  storage: NodeStorage,
  recovery: RecoveryMode | null,
): Promise<DirectoryState> {
  const stored = readDirectoryState(storage, storage.identity.replica, config.join);
  let startState: DirectoryState = stored.kind === 'lost' && config.autoJoin ? { kind: 'joins' } : stored;
  // With a recovery flag, an older copy counts as data of the region, which may have nothing newer left.
  if (stored.kind === 'outdated' && recovery !== null) startState = { kind: 'member' };
  if (recovery === 'newRegion') {
    if (startState.kind === 'member' || config.join) throw new DataDirectoryMismatchError(noNewRegion(config));
    await markBootstrapped(storage);
    return { kind: 'member' };
  }
  if (recovery === 'soleSurvivor' && startState.kind !== 'member')
    throw new DataDirectoryMismatchError(
      `${config.dataFolder} contains no data: use --sole-survivor only on the node that still has the data of the region.`,
    );
  if (recovery === 'restored' && startState.kind !== 'member')
    throw new DataDirectoryMismatchError(
      `${config.dataFolder} contains no data: use --restored only on a data directory that was restored from a backup.`,
    );
  if (isSoleSurvivorDone(storage)) {
    if (recovery === 'soleSurvivor')
      throw new DataDirectoryMismatchError(
        `${config.dataFolder} was already recovered with --sole-survivor. Using the flag again would remove the members that have ` +
          'joined since. Start without it. If those members are also lost, start once without the flag, and then again with it.',
      );
    await setSoleSurvivorDone(storage, false);
  }
  if (startState.kind === 'joins') await markJoining(storage);
  return startState;
}

function noNewRegion({ join, dataFolder }: ServerConfig): string {
  return join
    ? '--new-region creates a region and --join joins an existing one: use only one of them.'
    : `${dataFolder} contains data of the region: --new-region is only for an empty data directory. Start without it.`;
}

/** Storage events that arrive before the server can handle them. */
interface EarlyEvents {
  full: boolean;
  isStalled: boolean;
  problem: Error | null;
  server: NodeServer | null;
}

function coreOptions(config: ServerConfig, storage: NodeStorage, urls: Urls): CoreOptions {
  const { clientUrl, peerUrl, adminUrl } = urls;
  return {
    node: nodeId(config.node),
    region: regionId(config.region),
    replica: storage.identity.replica,
    partitionCount: config.partitions,
    bootstrap: config.bootstrap.length === 0 ? null : config.bootstrap.map(nodeId),
    urls: { clientUrl, peerUrl, adminUrl },
    regions: config.regions.map(({ region, urls: contacts }) => ({ region: regionId(region), urls: contacts })),
    linkHasLog: linkHasLog(config),
    ...(config.replication === 0 ? {} : { replication: config.replication }),
    zone: config.zone ?? '',
    weight: config.weight,
    isPurgeable,
    random: cryptoRandom(),
    timing: config.timing,
    limits: config.limits,
  };
}

/** The warning for a node that creates a region, or null. A data directory keeps its cluster's name, so later is too late. */
function defaultNameWarning(cluster: string): string | null {
  if (cluster !== defaultClusterName) return null;
  return (
    `creating a region with the default cluster name "${cluster}", so clients and agents cannot tell this cluster from others ` +
    'with that name. For a new cluster, start all nodes with empty data directories and a unique --cluster NAME'
  );
}
