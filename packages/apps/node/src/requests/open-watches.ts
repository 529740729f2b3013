import { assertPresent } from '@skerry/base';
import type { ClientRequest, RequestHandle, WatchPage } from '@skerry/replica';
import { reauthorizeWatch, type RequestAccess } from '../access/guard.ts';
import { OpenChanges } from '../access/open-changes.ts';
import { WatchRights, type OpenWatch } from '../access/watch-rights.ts';
import type { OpenRequest, RequestTable } from './open-request.ts';
import type { RequestTarget } from './request-target.ts';

/**
 * Keeps open watches in line with the access rules. When the keys that its caller may see change, a `watch` restarts
 * at the core under a new handle, and a `changes` watch fails.
 */
export class OpenWatches {
  readonly #target: RequestTarget;
  readonly #table: RequestTable;
  readonly #access: RequestAccess;
  readonly #watches = new WatchRights((watch) => this.#restart(watch));
  readonly #changes = new OpenChanges();

  constructor(target: RequestTarget, table: RequestTable, access: RequestAccess) {
    this.#target = target;
    this.#table = table;
    this.#access = access;
  }

  /** Tracks an authorized request if it is a client's watch. Returns the request to pass to the core. */
  track(open: OpenRequest, allowed: ClientRequest): ClientRequest {
    const { handle } = open;
    const { caller } = open.source;
    const { operation } = allowed;
    if (caller === null) return allowed;
    if (operation.kind === 'watch') return { ...allowed, operation: this.#watches.add({ handle, operation, caller }) };
    if (operation.kind === 'changes')
      this.#changes.add(handle, caller, { asked: open.request.operation as typeof operation, allowed: operation });
    return allowed;
  }

  /** Stops tracking a request that has ended. */
  remove({ handle, request: { operation } }: OpenRequest): void {
    if (operation.kind === 'watch') this.#watches.remove(handle);
    else if (operation.kind === 'changes') this.#changes.remove(handle);
  }

  /** The handle under which the core knows a request. It differs from the owner's only after a restart. */
  replicaHandleOf(handle: RequestHandle): RequestHandle {
    return this.#watches.replicaHandleOf(handle);
  }

  /** The owner's handle for a response of the core, or null if the watch has been restarted since. */
  handleOf(replicaHandle: RequestHandle): RequestHandle | null {
    return this.#watches.handleOf(replicaHandle);
  }

  withCursorTag(handle: RequestHandle, page: WatchPage): WatchPage {
    return this.#watches.withCursorTag(handle, page);
  }

  /** Call it once the owner has received the page. A restart that waited for the end of a state then takes place. */
  onDelivered(handle: RequestHandle, page: WatchPage): void {
    this.#watches.onDelivered(handle, page);
  }

  onRulesChanged(): void {
    this.#watches.onRulesChanged();
    for (const handle of this.#changes.handles()) this.endIfRefused(handle);
  }

  /** Ends a `changes` watch if its caller has lost access, and returns true if it did. */
  endIfRefused(handle: RequestHandle): boolean {
    const refusal = this.#changes.refusalOf(handle);
    if (refusal === null) return false;
    this.#target.cancel(handle);
    this.#table.deliver([{ handle, answer: refusal }]);
    return true;
  }

  #restart({ handle, operation, caller }: OpenWatch): void {
    const open = assertPresent(this.#table.get(handle), 'a tracked watch is open');
    this.#target.cancel(this.#watches.replicaHandleOf(handle));
    const replicaHandle = this.#table.newHandle();
    this.#watches.setReplicaHandle(handle, replicaHandle);
    const verdict = reauthorizeWatch(
      { operation: { ...operation, cursor: '' }, timeoutMs: null },
      caller,
      this.#access,
    );
    if ('answer' in verdict) return this.#table.deliver([{ handle: replicaHandle, answer: verdict.answer }]);
    open.responseFilter = verdict.responseFilter;
    this.#target.request(replicaHandle, verdict.request);
  }
}
