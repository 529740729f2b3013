import { partitionOf, type WelcomeMessage } from '@skerry/protocol';
import type { CallRequest } from './call-entry.ts';
import type { Host } from '../host.ts';
import type { Link } from '../connection/link.ts';
import { LocalWrites } from './local-writes.ts';
import type { RouteTable, OpenCalls } from './open-calls.ts';
import {
  LeaderConnections,
  type LeaderConnectionListener,
  type LeaderConnectionOptions,
} from './leader-connections.ts';
import type { SessionToken } from '../session/token.ts';
import { txnPartition } from './txn-traits.ts';
import { Views } from '../session/views.ts';
import { Credit, type Route } from './route.ts';

export interface RoutesParts {
  readonly host: Host;
  readonly options: LeaderConnectionOptions;
  readonly token: SessionToken;
  /** The main connection. */
  readonly link: () => Link | null;
  readonly urls: () => readonly string[];
  readonly listener: LeaderConnectionListener;
}

/**
 * Chooses the route of each call. A consistent call goes directly to its partition's leader if there is a connection to it, and no
 * quorum-less write ties the partition to the main node. Everything else uses the main connection.
 */
export class Routes implements RouteTable {
  readonly main: Route;
  readonly leaders: LeaderConnections;
  readonly localWrites: LocalWrites;
  /** The region's current number of partitions, or 0 if none has split. */
  #splitCount = 0;

  constructor({ host, options, token, link, urls, listener }: RoutesParts) {
    const views = new Views(token);
    this.main = {
      get link() {
        return link();
      },
      views,
      credit: new Credit(),
      awaited: 0,
    };
    this.leaders = new LeaderConnections({ host, options, views }, urls, listener);
    this.localWrites = new LocalWrites(token);
  }

  /**
   * Records the current leaders. A partition split moves keys to other queues. To keep each key's calls in order, this
   * method then withdraws all calls for leaders, and returns those that were already sent. It returns null if there was
   * no split.
   */
  learn(map: WelcomeMessage, open: OpenCalls, nowMs: number): ReturnType<OpenCalls['takeAll']> | null {
    this.leaders.learn(map, nowMs);
    if (map.leaders.length <= Math.max(map.partitionCount, this.#splitCount)) return null;
    const taken = open.takeAll(null, () => true);
    this.#splitCount = map.leaders.length;
    return taken;
  }

  groupOf({ operation, partition }: CallRequest): number {
    if (this.#splitCount === 0) return partition ?? -1;
    if (operation.kind === 'txn')
      return txnPartition(operation.compares, [...operation.then, ...operation.otherwise], this.#splitCount);
    return 'key' in operation ? partitionOf(operation.key, this.#splitCount) : (partition ?? -1);
  }

  toLeader(request: CallRequest, nowMs: number): Route {
    const { partition } = request;
    const connection = partition === null ? null : this.leaders.to(this.groupOf(request), nowMs);
    return connection === null || this.localWrites.isAny(partition as number, nowMs) ? this.main : connection;
  }
}
