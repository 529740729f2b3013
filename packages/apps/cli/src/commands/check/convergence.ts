import { isSameEntry } from '@skerry/protocol';
import { forEachLimited } from '@skerry/base';
import type { Client, Runtime } from '@skerry/client';
import { pause } from '../../shared/base/pause.ts';
import type { NodeAddresses } from '../../shared/cluster/admin.ts';
import type { CliContext } from '../../shared/invocation/command.ts';
import { callTimeoutMs, compareReaders, EntryReader, readEntry, type Entry } from './entries.ts';
import { findNodes, missingNode, NodeConnections, type MissingNode } from './nodes.ts';

/** Up to this many differing keys are rechecked one by one. With more, all keys are read again. */
const recheckMax = 100_000;
const recheckConcurrency = 64;
const pauseMs = 100;

export interface CheckOptions {
  readonly connect: CliContext['connect'];
  readonly signal: AbortSignal;
  /** The regions to compare, or null for all. */
  readonly regions: readonly string[] | null;
  /** Only keys that start with it are compared. */
  readonly prefix: string;
  readonly timeoutMs: number;
  /** The maximum number of differing keys to report in detail. */
  readonly limit: number;
  readonly onProgress: (text: string) => void;
}

export interface Verdict {
  readonly isEqual: boolean;
  readonly nodes: readonly NodeAddresses[];
  readonly keyCount: number;
  readonly differingCount: number;
  /** Up to `limit` of the differing keys, with each node's entry. */
  readonly differing: readonly DifferingKey[];
  readonly missing: readonly MissingNode[];
  /** Nodes with quorum-less writes that are not promoted yet. */
  readonly pending: readonly (Pick<NodeAddresses, 'region' | 'node'> & { readonly count: number })[];
  readonly evicted: readonly string[];
}

export interface DifferingKey {
  readonly key: string;
  readonly views: readonly { readonly region: string; readonly node: string; readonly entry: Entry | null }[];
}

/**
 * Waits until all nodes have converged, or until the timeout. Nodes have converged when none has a pending write, and
 * each key was seen with the same version and value in the local views of all nodes.
 *
 * If writing stopped before the check began, this proves that the nodes hold the same data. Every write was in at least
 * one view from the start, so once the views of a key agree, all nodes have that write. A key that was seen equal is
 * not checked again.
 */
export async function checkConvergence(db: Client, options: CheckOptions): Promise<Verdict> {
  const { signal, timeoutMs } = options;
  const { runtime } = db;
  const endMs = runtime.nowMs() + timeoutMs;
  const connections = new NodeConnections(db, options.connect, signal);
  try {
    for (;;) {
      const found = await findNodes(db, options.regions, signal);
      const { dbs, missing } = await connections.all(found.nodes);
      const round = new ComparisonRound(dbs, connections, { ...options, runtime, endMs });
      round.missing.push(...found.missing, ...missing);
      // Missing nodes may still come up. Without them the check cannot pass, so compare only at the deadline.
      if (round.missing.length === 0 || runtime.nowMs() >= endMs) {
        const verdict = { ...(await checkOnce(round, { ...options, runtime, endMs })), evicted: found.evicted };
        if (verdict.isEqual || runtime.nowMs() >= endMs) return verdict;
      } else options.onProgress(`waiting for ${round.missing.map(({ region, node }) => node ?? region).join(', ')}`);
      await pause(runtime, pauseMs, signal);
    }
  } finally {
    await connections.close();
  }
}

type RoundOptions = CheckOptions & { readonly runtime: Runtime; readonly endMs: number };

async function checkOnce(round: ComparisonRound, options: RoundOptions): Promise<Omit<Verdict, 'evicted'>> {
  const { runtime, signal, endMs, limit } = options;
  const isSettled = await round.waitUntilSettled();
  const { keyCount, differing } = await round.compare();
  while (differing.size > 0 && differing.size <= recheckMax && runtime.nowMs() < endMs && round.missing.length === 0) {
    options.onProgress(`${differing.size} of ${keyCount} keys differ`);
    await round.recheck(differing);
    if (differing.size > 0) await pause(runtime, pauseMs, signal);
  }
  const pending = await round.pending();
  const told: DifferingKey[] = [];
  for (const key of [...differing].slice(0, limit)) {
    const views = await round.views(key);
    if (areSame(views)) differing.delete(key);
    else told.push({ key, views });
  }
  return {
    isEqual: isSettled && differing.size === 0 && pending.length === 0 && round.missing.length === 0,
    nodes: round.nodes,
    keyCount,
    differingCount: differing.size,
    differing: told,
    missing: round.missing,
    pending,
  };
}

/**
 * One comparison of the nodes that were reachable when it began. A node that fails later counts as missing from then
 * on.
 */
class ComparisonRound {
  readonly missing: MissingNode[] = [];
  readonly #dbs: Map<NodeAddresses, Client>;
  readonly #connections: NodeConnections;
  readonly #options: RoundOptions;

  constructor(dbs: ReadonlyMap<NodeAddresses, Client>, connections: NodeConnections, options: RoundOptions) {
    this.#dbs = new Map(dbs);
    this.#connections = connections;
    this.#options = options;
  }

  get nodes(): NodeAddresses[] {
    return [...this.#dbs.keys()];
  }

  /** Returns false if some node still has pending writes at the deadline. */
  async waitUntilSettled(): Promise<boolean> {
    const { runtime } = this.#options;
    for (;;) {
      const pending = await this.pending();
      if (pending.length === 0) return true;
      if (runtime.nowMs() >= this.#options.endMs) return false;
      this.#options.onProgress(`${pending.length} nodes have pending writes`);
      await pause(runtime, pauseMs, this.#options.signal);
    }
  }

  async pending(): Promise<Verdict['pending']> {
    const call = { timeoutMs: callTimeoutMs, signal: this.#options.signal };
    const counts = await this.#queryEachNode(async (db) => {
      const { partitions } = await db.status(call);
      return partitions.reduce((sum, { pending }) => sum + pending, 0);
    });
    return counts.filter(([, count]) => count > 0).map(([{ region, node }, count]) => ({ region, node, count }));
  }

  /** Compares all keys of all nodes, page by page. */
  async compare(): Promise<{ readonly keyCount: number; readonly differing: Set<string> }> {
    for (;;) {
      const differing = new Set<string>();
      const readers = new Map(
        [...this.#dbs].map(([node, db]) => [node, new EntryReader(db, this.#options.signal, this.#options.prefix)]),
      );
      // A node whose first page fails is simply dropped. A later failure restarts the comparison without that node.
      await this.#queryEachNode((_db, node) => readers.get(node)?.fill() ?? Promise.resolve());
      const alive = [...readers].filter(([node]) => this.#dbs.has(node));
      try {
        const keyCount = await compareReaders(
          alive.map(([, reader]) => reader),
          (key) => differing.add(key),
          (count) => {
            this.#options.onProgress(`${count} keys compared on ${alive.length} nodes, ${differing.size} differ`);
          },
        );
        return { keyCount, differing };
      } catch (error) {
        const failed = alive.find(([, reader]) => reader.failure !== null);
        if (failed === undefined) throw error;
        await this.#markMissing(failed[0], error);
      }
    }
  }

  /** Removes the keys that have converged from `differing`. */
  async recheck(differing: Set<string>): Promise<void> {
    const keys = [...differing];
    await forEachLimited(keys, { limit: recheckConcurrency, signal: this.#options.signal }, async (key) => {
      if (areSame(await this.views(key))) differing.delete(key);
    });
  }

  /** Reads the key from each node. */
  async views(key: string): Promise<DifferingKey['views']> {
    const entries = await this.#queryEachNode((db) => readEntry(db, key, this.#options.signal));
    return entries.map(([{ region, node }, entry]) => ({ region, node, entry }));
  }

  async #queryEachNode<R>(ask: (db: Client, node: NodeAddresses) => Promise<R>): Promise<[NodeAddresses, R][]> {
    const answers = await Promise.all(
      [...this.#dbs].map(async ([node, db]): Promise<[NodeAddresses, R] | null> => {
        try {
          return [node, await ask(db, node)];
        } catch (error) {
          await this.#markMissing(node, error);
          return null;
        }
      }),
    );
    return answers.filter((answer) => answer !== null);
  }

  async #markMissing(node: NodeAddresses, error: unknown): Promise<void> {
    if (!this.#dbs.delete(node)) return;
    this.missing.push(missingNode(node, error, this.#options.signal));
    await this.#connections.drop(node);
  }
}

function areSame(views: DifferingKey['views']): boolean {
  return views.every(({ entry }) => isSameEntry(entry, views[0]?.entry ?? null));
}
