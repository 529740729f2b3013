import { ByteReader, type NodeId } from '@skerry/base';
import {
  decodeCommand,
  NodeCore,
  type ClientRequest,
  type Effects,
  type Now,
  type PeerMessage,
  type RequestHandle,
  type TimeSlice,
} from '@skerry/replica';

export type Replica = NodeCore['replicasForTests'][number];

/** A renewal that a node has received from a client, or from a peer that forwards it. */
export interface Renewal {
  readonly lease: string;
  /** The write ID, or null if the node assigns it. */
  readonly id: { readonly client: NonNullable<ClientRequest['id']>['client']; readonly sequence: number } | null;
  /** The client's request, or null if the renewal was forwarded. */
  readonly handle: RequestHandle | null;
  /** After a split, several partitions have a copy of the lease, and a forwarded renewal is for only this one. */
  readonly partition?: number;
}

export interface CoreWatcher {
  onRenewal(core: NodeCore, renewal: Renewal, now: Now): void;
  onRevocation(lease: string): void;
  onCancel(core: NodeCore, handle: RequestHandle): void;
  /** Called after each turn, before its responses are sent. */
  onTurn(core: NodeCore): void;
}

/** The production core, which also shows its renewals and turns to the checkers. */
export class WatchedCore extends NodeCore {
  readonly #watcher: CoreWatcher;

  constructor(watcher: CoreWatcher, ...options: ConstructorParameters<typeof NodeCore>) {
    super(...options);
    this.#watcher = watcher;
  }

  override request(handle: RequestHandle, request: ClientRequest, now: Now): boolean {
    const { operation, id = null } = request;
    if (operation.kind === 'leaseKeepAlive') this.#watcher.onRenewal(this, { lease: operation.lease, id, handle }, now);
    if (operation.kind === 'renewLeases')
      for (const lease of operation.leases) this.#watcher.onRenewal(this, { lease, id: null, handle }, now);
    if (operation.kind === 'leaseRevoke') this.#watcher.onRevocation(operation.lease);
    return super.request(handle, request, now);
  }

  override cancel(handle: RequestHandle): void {
    this.#watcher.onCancel(this, handle);
    super.cancel(handle);
  }

  override receive(from: NodeId, message: PeerMessage, now: Now): void {
    if (message.kind === 'forward') this.#reportForwarded(message, now);
    super.receive(from, message, now);
  }

  #reportForwarded(message: Extract<PeerMessage, { kind: 'forward' }>, now: Now): void {
    const partition = this.replicasForTests[0]?.nodeContext.slices.idOf(message.partition) ?? null;
    if (partition === null) return;
    for (const bytes of message.commands) {
      const command = decodeCommand(new ByteReader(bytes));
      if (command.kind !== 'leaseKeepAlive' && command.kind !== 'leaseRenewals') continue;
      for (const { lease } of command.kind === 'leaseRenewals' ? command.renewals : [command])
        this.#watcher.onRenewal(this, { lease, id: command.id, handle: null, partition }, now);
    }
  }

  override flush(now: Now, hasTime?: (slice: TimeSlice) => boolean): Effects | null {
    const effects = super.flush(now, hasTime);
    this.#watcher.onTurn(this);
    return effects;
  }
}
