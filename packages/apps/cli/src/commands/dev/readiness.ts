import { readFileSync, statSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { request } from '@skerry/sockets';
import { CliError, exitCode } from '@skerry/processes';
import type { Credentials } from '../../shared/cluster/credentials.ts';
import { adminUrl, type DevNode, type DevRegion } from './layout.ts';

export interface ReadinessOptions {
  readonly isRunning: (node: DevNode) => boolean;
  /** True if the node serves consistent calls and has a link to every other region. */
  readonly isReady: (node: DevNode) => Promise<boolean>;
  /**
   * How long to wait without progress. Progress is another node becoming ready, or a pending node writing to its log.
   */
  readonly timeoutMs: number;
  readonly onProgress?: (readyCount: number) => void;
  readonly signal: AbortSignal;
  /** Called at every poll. Throws to abandon the wait. */
  readonly check?: () => void;
}

const pollIntervalMs = 50;
/** The overall limit, as a multiple of `timeoutMs`. It applies even if the nodes keep logging. */
const timeoutsMax = 10;

/**
 * Resolves when every region has a leader, every running node knows it, and all links are up. Throws on timeout, or
 * with the tail of a node's log if a region has lost its majority.
 */
export async function waitUntilReady(regions: readonly DevRegion[], options: ReadinessOptions): Promise<void> {
  const nodes = regions.flatMap((region) => region.nodes);
  const waiting = new Set(nodes);
  const startMs = performance.now();
  let progressMs = startMs;
  let seen = '';
  for (;;) {
    options.signal.throwIfAborted();
    await Promise.all(
      [...waiting].map(async (node) => {
        if (!options.isRunning(node) || (await options.isReady(node))) waiting.delete(node);
      }),
    );
    for (const region of regions) requireMajority(region, options.isRunning);
    options.check?.();
    if (waiting.size === 0) return;
    options.onProgress?.(nodes.length - waiting.size);
    const nowMs = performance.now();
    const now = [...waiting].map(({ logFile }) => statSync(logFile, { throwIfNoEntry: false })?.size ?? 0).join();
    if (now !== seen) progressMs = nowMs;
    seen = now;
    if (nowMs > progressMs + options.timeoutMs || nowMs > startMs + timeoutsMax * options.timeoutMs) {
      const names = [...waiting].map((node) => node.name).join(', ');
      const passedMs = Math.round(nowMs - startMs);
      throw new CliError(`not ready after ${passedMs} ms: ${names}. Check their logs`, exitCode.timeout);
    }
    await delay(pollIntervalMs, undefined, { signal: options.signal });
  }
}

function requireMajority(region: DevRegion, isRunning: (node: DevNode) => boolean): void {
  const ended = region.nodes.filter((node) => !isRunning(node));
  const [first] = ended;
  if (first === undefined || ended.length * 2 < region.nodes.length) return;
  throw new CliError(
    `${region.name} cannot elect a leader: ${ended.map((node) => node.name).join(', ')} exited during ` +
      `startup.\nLast lines of ${first.logFile}:\n${logTail(first.logFile)}`,
  );
}

const tailLinesMax = 5;

export function logTail(file: string): string {
  try {
    return readFileSync(file, 'utf8').trimEnd().split('\n').slice(-tailLinesMax).join('\n');
  } catch {
    return '(no log file)';
  }
}

/** Queries the node's `/status`. `linkCount` is the number of other regions. */
export async function isReadyByStatus(node: DevNode, linkCount: number, credentials: Credentials): Promise<boolean> {
  try {
    const response = await request(`${adminUrl(node)}/status`, { ...credentials, signal: AbortSignal.timeout(2_000) });
    const { partitions, links, regions, synchronized } = (await response.json()) as NodeAnswer;
    const isLed = partitions.length > 0 && partitions.every(({ leader, quorum }) => leader !== null && quorum);
    // A link is up shortly before the other region's nodes are known, which a client needs for a global lock.
    const knownCount = regions.filter(({ state, nodes }) => state !== 'self' && nodes.length > 0).length;
    return isLed && synchronized !== false && Math.min(knownCount, links.filter(({ up }) => up).length) >= linkCount;
  } catch {
    return false;
  }
}

/** The part of a node's `/status` that is used here. */
interface NodeAnswer {
  readonly partitions: readonly { readonly leader: string | null; readonly quorum: boolean }[];
  readonly synchronized?: boolean;
  readonly links: readonly { readonly up: boolean }[];
  readonly regions: readonly { readonly state: string; readonly nodes: readonly unknown[] }[];
}
