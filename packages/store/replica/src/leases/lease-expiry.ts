import { ByteReader, clientId } from '@skerry/base';
import { stampToText, valueVersion } from '@skerry/crdt';
import { exactDeleteOf } from './exact-deletes.ts';
import { InternalCommandIds } from '../writes/internal-client.ts';
import { StallBackoff } from '../node/timing/stall-backoff.ts';
import type { EntryOutcome } from '../state/machine.ts';
import type { ReplicaContext } from '../group/replica-context.ts';
import { clientCreatedMs } from '../state/retries/retry-table.ts';
import { commandBytes, decodeCommand, type Command, type CommandId } from '../state/command.ts';
import type { RenewalsCommand } from '../state/leases/renewal-commands.ts';
import { lockOfLease, locksToEndLease } from '../state/transactions/locks.ts';
import { leaseStepItemsMax as stepMax } from '../state/leases/ending.ts';
import { orderNumberOf } from '../state/leases/lease-order.ts';
import { internalLeasePrefix } from '../state/leases/leases.ts';

/**
 * The TTL of a marker (see {@link LeaseExpiry}). After this time a leftover marker is useless, because the client's
 * retry record has expired.
 */
const markerTtlMs = 48 * 3_600_000;

/** The time for which a revocation that makes no progress delays the expiry of other leases and records. */
const revocationPriorityMs = 1_000;

/** A revocation of a lease that has too many keys for one turn. */
interface Revocation {
  readonly id: CommandId;
  /** The name of the marker lease that records this revocation. */
  readonly marker: string;
  readonly backoff: StallBackoff;
}

/**
 * Runs on the leader, and expires or revokes leases in steps when a single command for all their keys would stall the
 * partition for seconds. Each step consists of ordinary client commands, and starts when the previous step has been
 * applied. A step that had no effect is repeated with backoff.
 *
 * The leader decides from its applied state, so commands in flight must not invalidate the decision. It therefore
 * proposes a fence first: once the fence is applied, so is every earlier renewal. Later renewals of expired leases are
 * refused, or held back until those leases are gone.
 *
 * When a client revokes a large lease, most keys may be deleted before the revocation itself enters the log. The leader
 * therefore first writes a *marker*: a lease whose name identifies the revocation and its lease. The next leader finds
 * the marker and resumes the revocation before it lets a fence report it as not applied.
 *
 * In a cluster with other regions, every lease is ended by this class, because its keys need {@link ExactDeletes}. A
 * keyless lease is the exception: the state machine deletes its keys exactly, with one revision per step
 * (`state/leases/ending.ts`).
 */
export class LeaseExpiry {
  /** The error code with which the partition refused the last command of this class, or null if it accepted it. */
  refusal: string | null = null;
  readonly #replica: ReplicaContext;
  /** Leases that had expired by this cluster time are being removed. Null if no expiry is in progress. */
  #untilMs: number | null = null;
  /**
   * Revocations of leases that have too many keys for one turn, by lease. Most keys are deleted before the revocation
   * enters the log.
   */
  readonly #revocations: Map<string, Revocation> = new Map();
  /** The markers to remove once their revocation is applied, keyed by {@link idText}. */
  readonly #markers: Map<string, string> = new Map();
  #isRecovering = false;
  readonly #ids: InternalCommandIds;
  readonly #backoff = new StallBackoff();
  /** The commands of the last step that are not applied yet, by {@link idText}. */
  readonly #inFlight: Set<string> = new Set();

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
    this.#ids = new InternalCommandIds(replica);
  }

  get isRunning(): boolean {
    return this.#untilMs !== null || this.#revocations.size > 0;
  }

  /** True if other expiry must wait. It does not wait for revocations that make no progress. */
  get isBusy(): boolean {
    if (this.#isRecovering || this.#untilMs !== null) return true;
    return this.#revocations.size > 0 && this.revocationStalledMs < revocationPriorityMs;
  }

  /** The longest time for which a revocation has been at one step. */
  get revocationStalledMs(): number {
    const { monoMs } = this.#replica.nodeContext.now;
    return Math.max(0, ...Array.from(this.#revocations.values(), ({ backoff }) => backoff.stalledMs(monoMs)));
  }

  /** True from the election until this leader knows which revocations earlier leaders had begun. */
  get isRecovering(): boolean {
    return this.#isRecovering;
  }

  onElected(): void {
    this.#isRecovering = true;
  }

  /**
   * Resumes the revocations that earlier leaders had begun. Returns false if it must be retried: their entries are not
   * all applied yet, or the proposal queue is full.
   */
  resumeRevocations(): boolean {
    const { currentTerm, proposals, state } = this.#replica;
    if (state.header.term !== currentTerm) return false;
    for (const marker of state.leases.namesFrom(internalLeasePrefix)) {
      const [, client = '', sequence, lease = ''] = marker.split(internalLeasePrefix);
      const id = { client: clientId(client), sequence: Number(sequence), answeredBelow: 0 };
      this.#markers.set(idText(id), marker);
      // While the state is being replaced, no write takes effect.
      if (!proposals.add(commandBytes({ kind: 'leaseRevoke', id, lease }), null) && state.header.reseeding === null)
        return false;
    }
    this.#isRecovering = false;
    return true;
  }

  stop(): void {
    this.#isRecovering = false;
    this.#untilMs = null;
    this.#revocations.clear();
    this.#markers.clear();
    this.#inFlight.clear();
    this.#backoff.reset();
    this.refusal = null;
  }

  /** The first leases that have expired by `clusterMs`, without those that wait for a transaction. */
  removableLeases(clusterMs: number): string[] {
    const { leases } = this.#replica.state;
    return leases.listExpired(clusterMs, stepMax).filter((lease) => !this.#isLocked(lease));
  }

  /**
   * Starts to remove the leases that have expired by `clusterMs`. Returns false if there is so little work that one
   * `expire` command can do it, or if this class can do none of it now.
   */
  begin(clusterMs: number): boolean {
    const { state, nodeContext } = this.#replica;
    const expired = state.leases.listExpired(clusterMs, stepMax + 1);
    let work = expired.length;
    for (const lease of expired) if (work <= stepMax) work += state.leases.keysOf(lease, stepMax).length;
    if (work <= stepMax && !this.#hasOtherRegions) return false;
    const removable = this.removableLeases(clusterMs);
    if (removable.length === 0 || this.#backoff.isPaused(this.#describe(removable), nodeContext.now.monoMs))
      return false;
    // If the log has no room for the fence, a renewal may be waiting for room too. The next tick retries.
    if (!this.#propose((id) => ({ kind: 'fence', id }))) return true;
    this.#untilMs = clusterMs;
    return true;
  }

  /** Proposes the next step once the previous one is applied. Returns false when no work is left. */
  step(): boolean {
    if (this.#inFlight.size > 0) return this.isRunning;
    for (const [lease, revocation] of this.#revocations) if (this.#stepRevocation(lease, revocation)) return true;
    if (this.#untilMs !== null) this.#stepExpiry(this.#untilMs);
    return this.isRunning;
  }

  /** Returns true if it proposed a step. It forgets the revocation once its remaining keys fit into one turn. */
  #stepRevocation(lease: string, { id: revocationId, marker, backoff }: Revocation): boolean {
    const { state, nodeContext } = this.#replica;
    const hasMarker = state.leases.find(marker) !== null;
    const keys = state.leases.keysOf(lease, 2 * stepMax).slice(stepMax);
    if (!this.#mayApply(revocationId) || (hasMarker && keys.length === 0)) {
      this.#revocations.delete(lease);
      return false;
    }
    if (!backoff.tryAttempt(JSON.stringify([hasMarker, keys[0]]), nodeContext.now.monoMs)) return false;
    if (!hasMarker) this.#propose((id) => ({ kind: 'leaseGrant', id, lease: marker, ttlMs: markerTtlMs }));
    else if (this.#isKeyless(lease)) this.#propose((id) => ({ kind: 'leaseDrain', id, lease }));
    else this.#deleteAll(keys);
    return true;
  }

  #stepExpiry(untilMs: number): void {
    const { state, nodeContext } = this.#replica;
    const removable = this.removableLeases(untilMs);
    if (removable.length === 0) this.#backoff.reset();
    // An expiry without progress ends too, so that the commands which it holds back and the collection of records continue.
    if (removable.length === 0 || !this.#backoff.tryAttempt(this.#describe(removable), nodeContext.now.monoMs)) {
      this.#untilMs = null;
      return;
    }
    let left = stepMax;
    for (const lease of removable) {
      if (left <= 0) break;
      const keys = state.leases.keysOf(lease, left);
      if (keys.length < left || this.#isKeyless(lease)) {
        this.#propose((id) => ({ kind: 'leaseRevoke', id, lease }));
        left -= keys.length + 1;
        continue;
      }
      this.#deleteAll(keys);
      left = 0;
    }
  }

  /** A text that changes with every successful step on these leases. */
  #describe(leases: readonly string[]): string {
    return [...leases, ...this.#replica.state.leases.keysOf(leases[0] ?? '', 1)].join();
  }

  /** Call it with the results of an applied entry, before {@link onApplied}. */
  recordResults(results: EntryOutcome['results']): void {
    if (this.#inFlight.size === 0) return;
    for (const { id, result } of results)
      if (this.#isOwn(id)) this.refusal = result.kind === 'error' ? result.code : null;
  }

  onApplied(id: CommandId): void {
    if (this.#inFlight.size > 0) this.#inFlight.delete(idText(id));
    const marker = this.#markers.size === 0 ? undefined : this.#markers.get(idText(id));
    if (marker === undefined || !this.#propose((own) => ({ kind: 'leaseRevoke', id: own, lease: marker }))) return;
    this.#markers.delete(idText(id));
  }

  /**
   * True if the command must wait. That applies to a grant, renewal or revocation of a lease that is being expired, and
   * to a revocation of a lease with too many keys for one turn, which this call starts. It also applies to a fence
   * while `isRecovering`, because the fence could mark a revocation that has already begun as not applied.
   */
  holdsBack(command: Uint8Array, kind: Command['kind'] | undefined): boolean {
    if (kind === 'fence') return this.#isRecovering;
    const isRevocation = kind === 'leaseRevoke';
    const isExtension = kind === 'leaseGrant' || kind === 'leaseOpen' || kind === 'leaseKeepAlive';
    if (!isRevocation && (this.#untilMs === null || !isExtension)) return false;
    const decoded = decodeCommand(new ByteReader(command));
    if (!('lease' in decoded) || decoded.lease === null || this.#isOwn(decoded.id)) return false;
    const { leases } = this.#replica.state;
    const lease = leases.find(decoded.lease);
    if (lease === null) return false;
    if (this.#untilMs !== null && lease.expiresMs <= this.#untilMs) return true;
    const isOutdated = orderNumberOf(decoded.id) > 0 && orderNumberOf(decoded.id) < lease.order;
    if (!isRevocation || isOutdated || !this.#mayApply(decoded.id)) return false;
    if (leases.keysOf(decoded.lease, stepMax + 1).length <= stepMax) return false;
    if (!this.#revocations.has(decoded.lease)) {
      const marker = `${internalLeasePrefix}${idText(decoded.id)}${internalLeasePrefix}${decoded.lease}`;
      this.#markers.set(idText(decoded.id), marker);
      this.#revocations.set(decoded.lease, { id: decoded.id, marker, backoff: new StallBackoff() });
    }
    return true;
  }

  /** Makes a `leaseRenewals` command refuse the leases that are being expired. Holding it back would delay all its others. */
  withoutEnding(command: Uint8Array): Uint8Array {
    if (this.#untilMs === null) return command;
    return commandBytes({ ...(decodeCommand(new ByteReader(command)) as RenewalsCommand), endedByMs: this.#untilMs });
  }

  /**
   * The deletes to place directly before a revocation, in the same log entry. The revocation then finds only keys that
   * were attached since. Empty unless the revocation is certain to take effect. `isFenced` means that a fence for it is
   * in flight and may be applied first.
   */
  deletesBefore(revocation: Uint8Array, isFenced: boolean): Uint8Array[] {
    if (!this.#hasOtherRegions || isFenced) return [];
    const { leases } = this.#replica.state;
    const { id, lease } = decodeCommand(new ByteReader(revocation)) as Extract<Command, { kind: 'leaseRevoke' }>;
    const found = leases.find(lease);
    if (found?.keyless !== null || !this.#mayApply(id) || (orderNumberOf(id) > 0 && orderNumberOf(id) <= found.order))
      return [];
    // A client's revocation that waits for a transaction can still be fenced.
    if (!this.#isOwn(id) && this.#isLocked(lease)) return [];
    return leases.keysOf(lease, stepMax).flatMap((key) => this.#exactDelete(key) ?? []);
  }

  /** True if a transaction has locked one of the lease's keys. The lease is removed after that transaction. */
  #isLocked(lease: string): boolean {
    const { leases, crossPartition } = this.#replica.state;
    if (crossPartition.isIdle) return false;
    if (leases.keysOf(lease, stepMax + 1).length <= stepMax)
      return crossPartition.conflictsWith(locksToEndLease(leases, lease));
    // This runs in every step, so avoid listing the keys of a large lease.
    return crossPartition.lockedKeys().some((key) => key === lockOfLease(lease) || leases.hasKey(lease, key));
  }

  #isKeyless(lease: string): boolean {
    return (this.#replica.state.leases.find(lease)?.keyless ?? null) !== null;
  }

  get #hasOtherRegions(): boolean {
    return this.#replica.state.header.regions.size > 0;
  }

  #exactDelete(key: string): Uint8Array | null {
    const record = this.#replica.state.read(key);
    return record === null ? null : exactDeleteOf(key, record.value);
  }

  #deleteAll(keys: readonly string[]): void {
    if (!this.#hasOtherRegions) return keys.forEach((key) => this.#delete(key));
    for (const key of keys) {
      const command = this.#exactDelete(key);
      if (command !== null) this.#replica.proposals.add(command, null);
    }
    // The next step begins when this fence is applied.
    if (keys.length > 0) this.#propose((id) => ({ kind: 'fence', id }));
  }

  /**
   * False if the command is a duplicate of one that was already applied or fenced. Its lease may since have been
   * replaced by another of the same name.
   */
  #mayApply({ client, sequence, idempotency }: CommandId): boolean {
    const { state } = this.#replica;
    const { header, retries } = state;
    if (idempotency !== undefined && state.idempotency.has(idempotency)) return false;
    const retryRecord = retries.find(client);
    if (retryRecord === null) return clientCreatedMs(client) >= header.retryHorizonMs;
    return !retryRecord.revived && !retryRecord.done.has(sequence) && sequence >= retryRecord.answeredBelow;
  }

  /** Deletes the key, unless it has been written again by the time the command is applied. */
  #delete(key: string): void {
    const record = this.#replica.state.read(key);
    if (record === null) return;
    const version = stampToText(valueVersion(record.value));
    this.#propose((id) => ({
      kind: 'txn',
      id,
      compares: [{ kind: 'version', key, relation: '=', version }],
      then: [{ kind: 'delete', key }],
      otherwise: [],
    }));
  }

  /** Returns false if the proposal queue rejects the command. */
  #propose(commandOf: (id: CommandId) => Command): boolean {
    const id = this.#ids.next();
    // The queue calls `holdsBack`, which must recognize the command.
    this.#inFlight.add(idText(id));
    const isQueued = this.#replica.proposals.add(commandBytes(commandOf(id)), null);
    if (!isQueued) this.#inFlight.delete(idText(id));
    return isQueued;
  }

  #isOwn(id: CommandId): boolean {
    return this.#inFlight.has(idText(id));
  }
}

function idText({ client, sequence }: CommandId): string {
  return `${client}${internalLeasePrefix}${sequence}`;
}
