import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { getHeapStatistics } from 'node:v8';
import { crc32 } from 'node:zlib';
import type { ApplyWatch, NodeStatus } from '@skerry/replica';
import type { Logger } from 'pino';
import type { ServerConfig } from '../config/config.ts';
import { markerFileName } from './mark.ts';
import { ReplayMarkers } from './replay-markers.ts';
import { Watchdog } from './watchdog.ts';

export interface NodeApplyWatchParts {
  readonly config: Pick<ServerConfig, 'node' | 'dataFolder' | 'applyCpuMsMax'>;
  readonly log: Logger;
  /** The previous process did not close the data directory. */
  readonly wasUnclean: boolean;
  readonly status: () => NodeStatus;
}

const pollMs = 1_000;
/** The replay ends once the node has kept up with its leaders for this many polls in a row. */
const pollsCaughtUp = 5;

/** Connects a node's replicas to the watchdog and, after an unclean exit, to the markers (I35). */
export class NodeApplyWatch implements ApplyWatch {
  readonly #watchdog: Watchdog | null;
  readonly #markers: ReplayMarkers | null = null;
  readonly #entry = { partition: 0, index: 0 };
  readonly #replayTimer: NodeJS.Timeout | undefined;

  constructor({ config, log, wasUnclean, status }: NodeApplyWatchParts) {
    const { node, applyCpuMsMax: cpuMsMax } = config;
    const path = join(config.dataFolder, markerFileName);
    this.#watchdog =
      cpuMsMax === 0
        ? null
        : new Watchdog({ node, cpuMsMax, markerPath: path }, ({ message }) =>
            log.warn(`the watchdog cannot run, and will be started again: ${message}`),
          );
    if (!wasUnclean && !existsSync(path)) return;
    const markers = new ReplayMarkers({
      path,
      conditions: conditionsOf(cpuMsMax),
      onFailure: ({ message }) => log.warn(`replaying the log without markers: ${message}`),
    });
    this.#markers = markers;
    for (const suspect of markers.suspects)
      log.warn(
        suspect,
        `an earlier process died while applying entry ${suspect.index} of partition ${suspect.partition}`,
      );
    this.#replayTimer = whenCaughtUp(status, () => markers.endReplay());
  }

  enter(partition: number, index: number): boolean {
    this.#entry.partition = partition;
    this.#entry.index = index;
    if (this.#markers?.enter(this.#entry) === false) return false;
    this.#watchdog?.enter(partition, index);
    return true;
  }

  leave(): void {
    this.#watchdog?.leave();
    this.#markers?.leave(this.#entry);
  }

  close(): void {
    clearInterval(this.#replayTimer);
    this.#watchdog?.stop();
    this.#markers?.close();
  }
}

/**
 * The stored log does not show where the replay ends. A replica may apply an entry before it has stored it or its commit index, and
 * then gets that entry again only once the partition has a leader.
 */
function whenCaughtUp(status: () => NodeStatus, onCaughtUp: () => void): NodeJS.Timeout {
  let commits = new Map<number, number>();
  let polls = 0;
  const timer = setInterval(() => {
    const { partitions } = status();
    const keepsUp = partitions.every(
      ({ partition, role, leader, applied }) =>
        role === 'elsewhere' || role === 'halted' || (leader !== null && applied >= (commits.get(partition) ?? 0)),
    );
    commits = new Map(partitions.map(({ partition, commit }) => [partition, commit]));
    polls = keepsUp && partitions.length > 0 ? polls + 1 : 0;
    if (polls < pollsCaughtUp) return;
    clearInterval(timer);
    onCaughtUp();
  }, pollMs);
  return timer.unref();
}

/** The build, the runtime and the limits. The boot ID is included because a power cut may leave an outdated mark on the disk. */
function conditionsOf(cpuMsMax: number): string {
  // In the published bundle, this module's file has all the code of a node.
  const files = [new URL(import.meta.url), '/proc/sys/kernel/random/boot_id'];
  const checksums = files.map((file) => (existsSync(file) ? crc32(readFileSync(file)) : null));
  const memory = [getHeapStatistics().heap_size_limit, process.constrainedMemory()];
  return JSON.stringify([...checksums, process.version, ...memory, cpuMsMax]);
}
