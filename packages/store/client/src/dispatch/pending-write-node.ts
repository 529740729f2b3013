import { compareText } from '@skerry/base';
import { dotToText, type Dot } from '@skerry/crdt';
import type { After, Answer, RequestMessage, WelcomeMessage } from '@skerry/protocol';
import type { Link } from '../connection/link.ts';
import type { NodeSeen } from '../session/token.ts';
import type { CallEntry, CallRequest } from './call-entry.ts';
import { LocalWatchNode, type LocalWatchNodeParts } from './local-watch-node.ts';
import type { Route } from './route.ts';
import { isLocal } from './traits.ts';

/** The most quorum-less writes that are remembered. A read of an older pending write is marked `behind` after a move. */
const writesMax = 16_384;

/** What the pending writes of a key have changed. Only a `register` can be replaced at a node that lacks them. */
type Change = 'deadline' | 'register' | 'merged';

interface Write {
  readonly key: string;
  readonly kind: CallRequest['operation']['kind'];
  readonly partition: number;
  readonly dot: Dot;
}

/**
 * Lets a client read its pending writes (I6) after its main connection has left their node for want of a leader. The connection to
 * that node stays open until it has its leaders again, and serves only the quorum-less calls that need those writes.
 * A read of such a key asks both nodes and returns the later version, so that a pending renewal does not hide a logout.
 * An update of a map's fields also goes to both, so that other clients see this client's logout. Like any retry, it takes effect once.
 */
export class PendingWriteNode {
  readonly #main: Route;
  readonly #node: LocalWatchNode;
  /** The quorum-less writes that may still be pending, oldest first. */
  #writes: Write[] = [];
  #pruneAtLength = 8;
  /** The keys that have pending writes at the former node, and the dots of those writes. Both are empty without a connection. */
  readonly #keys: Map<string, Change> = new Map();
  readonly #dots: Set<string> = new Set();
  /** By key, the versions that the two nodes gave the last write that both have. The main node's is the one that is committed. */
  readonly #sharedVersions: Map<string, Record<'main' | 'former', string | null>> = new Map();

  constructor(parts: Omit<LocalWatchNodeParts, 'watches' | 'isUsed'>) {
    this.#main = parts.main;
    this.#node = new LocalWatchNode({
      ...parts,
      watches: () => [],
      isUsed: (leaders) => this.#keys.size > 0 && leaders.includes(null),
      onChange: (lost) => {
        if (this.#node.route === null) for (const all of [this.#keys, this.#dots, this.#sharedVersions]) all.clear();
        parts.onChange(lost);
      },
    });
  }

  get route(): Route | null {
    return this.#node.route;
  }

  tick(nowMs: number, main: WelcomeMessage | null): number {
    return this.#node.tick(nowMs, main);
  }

  release(detail: string): void {
    this.#node.release(detail);
  }

  /** Records that a node has accepted a quorum-less write. */
  wrote({ request: { operation }, route }: CallEntry, { partition, dot }: Pick<Write, 'partition' | 'dot'>): void {
    if (!('key' in operation)) return;
    const write = { key: operation.key, kind: operation.kind, partition, dot };
    if (route !== this.#main) return route === this.route ? this.#hold(write) : undefined;
    if (this.#writes.push(write) < this.#pruneAtLength) return;
    this.#writes = this.#writes.filter((one) => isPendingAt(one, route.views.node)).slice(-writesMax);
    this.#pruneAtLength = 8 + 2 * this.#writes.length;
  }

  /** The main connection leaves the node `last`. Returns true if this class takes over the link, which it may if that `isFree`. */
  leave(link: Link, last: WelcomeMessage, { isFree }: { readonly isFree: boolean }): boolean {
    if (this.route !== null || !last.leaders.includes(null)) return false;
    for (const write of this.#writes) if (isPendingAt(write, this.#main.views.node)) this.#hold(write);
    if (this.#keys.size === 0) return false;
    if (isFree) this.#node.keep(link, last);
    else this.#node.redial(link.url, last, { goodbye: null });
    return isFree;
  }

  /** Chooses the node for the next attempt of a call, in `entry.detour`. */
  direct(entry: CallEntry): void {
    const { operation } = entry.request;
    entry.detour = null;
    if (this.#keys.size === 0 || !isLocal(operation) || !this.#node.isResponding) return;
    const route = this.route as Route;
    if (operation.kind === 'list') {
      if ([...this.#keys.keys()].some((key) => key.startsWith(operation.prefix))) entry.detour = route;
      return;
    }
    const change = 'key' in operation ? this.#keys.get(operation.key) : undefined;
    if (change === undefined || !('key' in operation)) return;
    const isReplaced = change === 'deadline' || (change === 'register' && ['set', 'delete'].includes(operation.kind));
    if (this.#goesToBoth(operation)) entry.detour = entry.mainAnswer === null ? null : route;
    // An open call at the former node may be an earlier write of this key.
    else if (isReplaced && route.awaited === 0) this.#keys.delete(operation.key);
    else entry.detour = route;
  }

  /** Adapts an attempt to the two nodes. Neither must wait for the writes that only the other one has. */
  adapt(entry: CallEntry, message: RequestMessage): RequestMessage {
    if (this.#dots.size === 0 || !isLocal(message.operation) || !this.#node.isResponding) return message;
    const { after: given, ...rest } = message;
    const { operation } = rest;
    const isCompared = this.#goesToBoth(operation);
    const isRead = operation.kind === 'get' || operation.kind === 'read';
    const request = isCompared && isRead ? { ...rest, operation: { ...operation, withDeleted: true as const } } : rest;
    const partitions = (entry.awaited ?? [])
      .map((one) => ({ ...one, dots: one.dots.filter((dot) => !this.#dots.has(dotToText(dot))) }))
      .filter(({ positions, dots }) => positions.length + dots.length > 0);
    entry.isCompared = isCompared;
    // The main node has already shown what the session has seen of a compared key.
    entry.awaited = partitions.length === 0 || (isCompared && entry.detour !== null) ? null : partitions;
    if (entry.awaited === null) return request;
    return { ...request, after: { ...(given as After), partitions, ...(entry.detour !== null && { waitMs: 0 }) } };
  }

  /** Takes a response to a call that goes to both nodes. Returns the call's response, or null if the former node must be asked too. */
  compare(entry: CallEntry, answer: Answer): Answer | null {
    const { mainAnswer, request } = entry;
    const { operation } = request;
    entry.isCompared = false;
    if (operation.kind === 'update' && mainAnswer !== null) {
      if (answer.kind === 'key' && answer.valid)
        this.#sharedVersions.set(operation.key, { main: mainAnswer.version, former: answer.version });
      return mainAnswer;
    }
    if (answer.kind !== 'key' || !answer.valid) return answer;
    if (entry.route === this.#main && mainAnswer === null && this.#node.isResponding) {
      this.#main.views.token.fold(request.partition, this.#main.views.node);
      entry.mainAnswer = answer;
      return null;
    }
    if (operation.kind !== 'get' && operation.kind !== 'read') return answer;
    const shared = this.#sharedVersions.get(operation.key);
    const isShared = shared !== undefined && answer.version === shared.former;
    let later = isShared ? { ...answer, version: shared.main } : answer;
    if (mainAnswer !== null && compareText(mainAnswer.version ?? '', later.version ?? '') > 0) {
      // A later version of a counter or a map does not include the pending updates.
      const isMerged = this.#keys.get(operation.key) === 'merged';
      if (!isMerged) this.#keys.delete(operation.key);
      later = isMerged ? { ...mainAnswer, behind: true } : mainAnswer;
    } else if (mainAnswer?.behind === true) later = { ...later, behind: true };
    const isAbsent = later.value === null && later.view === undefined;
    return isAbsent && operation.withDeleted !== true ? { ...later, version: null } : later;
  }

  /** A removal needs the pending writes that it removes, so only the former node can serve it. */
  #goesToBoth(operation: CallRequest['operation']): boolean {
    if (operation.kind === 'get' || operation.kind === 'read') return this.#keys.has(operation.key);
    if (operation.kind !== 'update' || this.#keys.get(operation.key) !== 'merged') return false;
    return operation.change.type === 'map' && operation.change.action === 'update';
  }

  #hold({ key, kind, dot }: Write): void {
    const before = this.#keys.get(key);
    if (kind === 'expire') this.#keys.set(key, before ?? 'deadline');
    else this.#keys.set(key, kind === 'update' || before === 'merged' ? 'merged' : 'register');
    this.#dots.add(dotToText(dot));
  }
}

function isPendingAt({ partition, dot }: Write, node: NodeSeen): boolean {
  const promoted = node.partitions.get(partition)?.promoted;
  return promoted?.replica === dot.replica && promoted.sequence < dot.sequence;
}
