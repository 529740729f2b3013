import { hashText } from '@skerry/base';
import type { ClientRequest, RequestHandle, WatchPage } from '@skerry/replica';
import { rightsFor } from '../delivery/checks/record-access/delivery-records.ts';
import { noRights, type Rights } from '../callers/rights.ts';
import type { Caller } from '../callers/table.ts';

type WatchOperation = Extract<ClientRequest['operation'], { kind: 'watch' }>;

export interface OpenWatch {
  /** The handle that its owner knows. */
  readonly handle: RequestHandle;
  readonly operation: WatchOperation;
  readonly caller: Caller;
}

interface TrackedWatch extends OpenWatch {
  /** Each restart uses a new handle at the core, so that late responses to the previous one are dropped. */
  replicaHandle: RequestHandle;
  rights: Rights;
  /** See {@link tagOf}. */
  tag: string;
  isOutdated: boolean;
  /** True while the pages of a full state are being sent. */
  isSendingState: boolean;
}

/**
 * Tracks which keys each watch may show. When that changes, the caller's copy has keys that are no longer updated, or lacks changes that
 * were hidden, so the watch must send the state again (I16). Cursors carry a tag of the visible keys, to detect a change between connections.
 */
export class WatchRights {
  readonly #byHandle: Map<RequestHandle, TrackedWatch> = new Map();
  readonly #byReplicaHandle: Map<RequestHandle, TrackedWatch> = new Map();
  readonly #restart: (watch: OpenWatch) => void;

  /** `restart` must call {@link setReplicaHandle} or {@link remove}. */
  constructor(restart: (watch: OpenWatch) => void) {
    this.#restart = restart;
  }

  /**
   * Tracks the watch, and returns the operation for the core. Its cursor has no tag, and is reset to resend the
   * state if it was issued under other rights.
   */
  add(watch: OpenWatch): WatchOperation {
    const { handle, operation, caller } = watch;
    const rights = caller.rights() ?? noRights;
    const tag = tagOf(operation, rights);
    this.#byHandle.set(handle, {
      ...watch,
      replicaHandle: handle,
      rights,
      tag,
      isOutdated: false,
      isSendingState: false,
    });
    const [, cursor, given = ''] = /^([^~]+:[^~]+)(~\w+)?$/.exec(operation.cursor ?? '') ?? [];
    if (cursor === undefined) return operation;
    return { ...operation, cursor: given === tag ? cursor : '' };
  }

  remove(handle: RequestHandle): void {
    this.#byReplicaHandle.delete(this.replicaHandleOf(handle));
    this.#byHandle.delete(handle);
  }

  setReplicaHandle(handle: RequestHandle, replicaHandle: RequestHandle): void {
    const watch = this.#byHandle.get(handle);
    if (watch === undefined) return;
    this.#byReplicaHandle.delete(watch.replicaHandle);
    this.#byReplicaHandle.set(replicaHandle, watch);
    watch.replicaHandle = replicaHandle;
    watch.isOutdated = false;
  }

  replicaHandleOf(handle: RequestHandle): RequestHandle {
    return this.#byHandle.get(handle)?.replicaHandle ?? handle;
  }

  /** The owner's handle for a response of the core, or null if the watch has been restarted since. */
  handleOf(replicaHandle: RequestHandle): RequestHandle | null {
    if (this.#byReplicaHandle.size === 0) return replicaHandle;
    if (this.replicaHandleOf(replicaHandle) !== replicaHandle) return null;
    return this.#byReplicaHandle.get(replicaHandle)?.handle ?? replicaHandle;
  }

  /** Call it after every change of the rules, before another response is delivered. */
  onRulesChanged(): void {
    for (const watch of this.#byHandle.values()) {
      const rights = watch.caller.rights();
      // An invalid token ends the watch instead.
      if (rights === null || rights === watch.rights) continue;
      const tag = tagOf(watch.operation, rights);
      watch.isOutdated ||= tag !== watch.tag;
      watch.rights = rights;
      watch.tag = tag;
      this.#restartIfOutdated(watch);
    }
  }

  /** The page as its caller gets it. A state that was filtered by changing rights cannot be resumed, so it has no cursor. */
  withCursorTag(handle: RequestHandle, page: WatchPage): WatchPage {
    const watch = this.#byHandle.get(handle);
    if (watch?.isOutdated === true) return { ...page, cursor: '' };
    return watch?.tag && page.cursor !== '' ? { ...page, cursor: page.cursor + watch.tag } : page;
  }

  onDelivered(handle: RequestHandle, { reset }: WatchPage): void {
    const watch = reset === undefined ? undefined : this.#byHandle.get(handle);
    if (watch === undefined) return;
    watch.isSendingState = reset === 'more';
    this.#restartIfOutdated(watch);
  }

  /**
   * A state that is being sent is finished first, because a client would mistake the pages of a new state for its
   * remainder.
   */
  #restartIfOutdated(watch: TrackedWatch): void {
    if (watch.isOutdated && !watch.isSendingState) this.#restart(watch);
  }
}

/** A cursor suffix that identifies the watched keys that the caller may see. It is empty if the caller may see all of them. */
function tagOf(operation: WatchOperation, given: Rights): string {
  const { key, prefix } = operation;
  const rights = rightsFor(operation, given);
  const visible = prefix ? rights.allowedPrefixes('watch', key) : rights.may('watch', key) ? [key] : [];
  return visible[0] === key ? '' : `~${hashText(JSON.stringify(visible)).toString(36)}`;
}
