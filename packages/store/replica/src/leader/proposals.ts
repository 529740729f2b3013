import { ByteReader, type ClientId, type NodeId } from '@skerry/base';
import { ClientSequenceMap } from '../node/client-sequence-map.ts';
import { ProposalBatching } from './proposal-batching.ts';
import { RestartGate } from './restart-gate.ts';
import { RetentionSchedule } from './retention-schedule.ts';
import { HousekeepingMonitor } from './housekeeping-monitor.ts';
import { HistoryUpkeep } from '../history/history-upkeep.ts';
import { LeaseExpiry } from '../leases/lease-expiry.ts';
import { LostLeases } from '../leases/lost-leases.ts';
import { RenewalWait } from '../leases/renewal-wait.ts';
import type { Renewals } from '../leases/renewals.ts';
import type { ReplicaContext, ProposalQueue } from '../group/replica-context.ts';
import { needsSafeEviction } from '../regions/log/lost-logs.ts';
import { encodeBatch, type BatchHeader } from '../state/batch.ts';
import { DecodeBudget, storedValuesCost, keysToDecode, readCost } from '../state/decode-budget.ts';
import { commandsToFloor } from '../state/legacy/migration.ts';
import type { EntryOutcome } from '../state/machine.ts';
import {
  commandBytes,
  commandHead,
  decodeCommand,
  isExpiry,
  isGlobalEntry,
  isRenewalKind,
  promotedDot,
  type Command,
} from '../state/command.ts';
import { floorVersion, isAtLeast, isLaterVersion, type ClusterVersion } from '../state/upgrades/cluster-version.ts';

type CommandHead = NonNullable<ReturnType<typeof commandHead>>;

interface ProposingReplica extends ReplicaContext {
  readonly renewals: Pick<Renewals, 'submit' | 'queuedCount'>;
}

interface QueuedCommand {
  readonly command: Uint8Array;
  /** The command's kind and ID, or null if it has no ID. */
  readonly head: CommandHead | null;
  /** The number of the `forward` message that carried the command, or 0. */
  readonly forwardNumber: number;
  /** The peer that forwarded the command, or null if it originated on this node. */
  readonly from: NodeId | null;
  /** The waiting write on this node that the command belongs to, if any. */
  readonly write: { sends: number } | null;
  /** The number of writes in the command. A backlog of another region's entries counts as many. */
  readonly operations: number;
  /**
   * The cost of applying the command: the bytes that nodes must decode, apart from the values of `keys` (see
   * {@link DecodeBudget}).
   */
  readonly decodeBytes: number;
  readonly keys: readonly string[];
}

/** A node can end its turn only between entries, and ending this many leases takes a few milliseconds. */
const revocationsPerEntryMax = 16;

/** The leader's side of the write path: packs the commands of a turn into as few log entries as the limits allow. */
export class Proposals implements ProposalQueue {
  readonly housekeeping: HousekeepingMonitor;
  /** It also covers the leader's own renewals, which enter the outbox only when it ends. */
  readonly renewalWait: RenewalWait;
  readonly #replica: ProposingReplica;
  #outbox: QueuedCommand[] = [];
  #outboxBytes = 0;
  /** The `expire` commands in the outbox. */
  #expiries: QueuedCommand[] = [];
  /**
   * The IDs of commands that are in the outbox or the log and not yet applied, by command kind. Used to drop
   * duplicates.
   */
  readonly #pendingIds: Map<Command['kind'], ClientSequenceMap<true>> = new Map();
  #outboxOperations = 0;
  readonly #batching = new ProposalBatching();
  readonly #lostLeases: LostLeases;
  readonly #leaseExpiry: LeaseExpiry;
  readonly #retentionSchedule: RetentionSchedule;
  readonly #history: HistoryUpkeep;
  readonly #restartGate: RestartGate;
  /** Commands that `LeaseExpiry` holds back until their leases are gone. They count toward `#outboxBytes`. */
  #heldBack: QueuedCommand[] = [];
  /** The latest cluster version that this leader has put into the log. */
  #proposedVersion: ClusterVersion = floorVersion;
  /** The commands that must enter the log before any other of this term, because the partition is below the floor. */
  #toFloor: Command[] = [];

  constructor(replica: ProposingReplica) {
    this.#replica = replica;
    this.renewalWait = new RenewalWait(replica, 'entry');
    this.#lostLeases = new LostLeases(replica);
    this.#leaseExpiry = new LeaseExpiry(replica);
    this.#retentionSchedule = new RetentionSchedule(replica, this.#leaseExpiry);
    this.housekeeping = new HousekeepingMonitor(replica, this.#leaseExpiry, this.#retentionSchedule);
    this.#history = new HistoryUpkeep(replica, (command) => this.proposeTogether([command]));
    this.#restartGate = new RestartGate(replica, (command) => this.#append([command]));
  }

  /** True while commands wait to be proposed, or lease or expiry work is in progress. */
  get hasWork(): boolean {
    const { isRecovering: isNew, isRunning } = this.#leaseExpiry;
    if (this.#toFloor.length > 0 || this.#restartGate.hasWork) return true;
    return this.#isOutboxDue || this.#lostLeases.isScanning || this.#retentionSchedule.hasBacklog || isRunning || isNew;
  }

  get #isOutboxDue(): boolean {
    return this.#outbox.length > 0 && !this.renewalWait.isWaiting;
  }

  /**
   * True if the region log was restored from a backup and must not be continued: a new write would reuse the number and
   * the dot of a write made after the backup. Membership changes are still allowed.
   */
  get isLogRestored(): boolean {
    const { nodeContext, state } = this.#replica;
    return nodeContext.restored.isRestoredLog(state.header.origin);
  }

  /**
   * Queues a command that originates on the leader. Returns false if it is rejected, for example because the queue is
   * full.
   */
  add(
    command: Uint8Array,
    write: { sends: number } | null,
    { operations = 1, decodeBytes = 0 }: Partial<Pick<QueuedCommand, 'operations' | 'decodeBytes'>> = {},
  ): boolean {
    return this.#enqueue({ command, forwardNumber: 0, from: null, write, operations, decodeBytes });
  }

  /** Queues commands that a peer forwarded, and reports the rejected ones to it. */
  receive(
    from: NodeId,
    { number, commands }: { readonly number: number; readonly commands: readonly Uint8Array[] },
  ): void {
    const replica = this.#replica;
    if (number === 0 && !replica.isLeader) return this.#relay(from, commands);
    const isAccepting = replica.isLeader && replica.raft.quorumActive();
    // A node that lags or has left the group keeps resending writes that are already promoted. Keep them out of the
    // log.
    const unpromoted = commands.filter((command) => !this.#isPromoted(command));
    const refused = unpromoted.filter(
      (command) =>
        !isAccepting ||
        !this.#enqueue({ command, forwardNumber: number, from, write: null, operations: 1, decodeBytes: 0 }),
    );
    if (refused.length > 0) this.#refuse(from, number, refused);
  }

  /**
   * Forwards transaction steps to the leader, which their sender may be unable to reach. Steps may be repeated and
   * reordered. They cannot loop: if the leader that this node knows has a different leader, that one has a higher term.
   */
  #relay(from: NodeId, commands: readonly Uint8Array[]): void {
    const { id, leader, nodeContext } = this.#replica;
    if (leader === null || leader === from || !nodeContext.connected.has(leader)) return;
    const steps = commands.filter((command) => decodeCommand(new ByteReader(command)).kind.startsWith('txn'));
    if (steps.length > 0) nodeContext.send(leader, { kind: 'forward', partition: id, number: 0, commands: steps });
  }

  /** Called when the entry at `index` was applied. Commands with the same IDs may then be proposed again. */
  onApplied(index: number, commands: readonly Command[], results: EntryOutcome['results']): void {
    const { nodeContext } = this.#replica;
    const tookMs = this.#batching.recordApplied(index, nodeContext.now.monoMs);
    if (tookMs !== null) nodeContext.counters.commitLatency.observe(tookMs);
    this.#leaseExpiry.recordResults(results);
    for (const command of commands) {
      if (command.kind === 'expire' || command.kind === 'expireLagging') this.#retentionSchedule.onApplied();
      if (command.kind === 'historySwitch' || command.kind === 'historyUpkeep') this.#history.onApplied();
      if (!('id' in command)) continue;
      this.#pendingIds.get(command.kind)?.delete(command.id);
      this.#leaseExpiry.onApplied(command.id);
    }
  }

  onElected(): void {
    this.#replica.nodeContext.counters.electionsWon++;
    this.#proposedVersion = floorVersion;
    this.#toFloor = commandsToFloor(this.#replica.state.header);
    this.#restartGate.onElected();
    this.#lostLeases.onElected();
    this.#leaseExpiry.onElected();
    this.#pendingIds.clear();
    this.#batching.reset();
  }

  /** Called when this node loses leadership. Returns the commands that were not proposed to their senders. */
  onResigned(): void {
    for (const { command, head, from, forwardNumber, write } of [...this.#outbox, ...this.#heldBack]) {
      // A revocation may have begun to take effect (see `LeaseExpiry`), so it must not be reported as never applied.
      if (head?.kind === 'leaseRevoke') continue;
      if (write !== null) write.sends--;
      if (from !== null) this.#refuse(from, forwardNumber, [command]);
    }
    this.#toFloor = [];
    this.#restartGate.onResigned();
    this.#outbox = [];
    this.#expiries = [];
    this.#heldBack = [];
    this.#outboxBytes = 0;
    this.#outboxOperations = 0;
    this.renewalWait.recordSend();
    this.#retentionSchedule.stop();
    this.housekeeping.stop();
    this.#leaseExpiry.stop();
    this.#pendingIds.clear();
    this.#batching.reset();
  }

  /** Proposes the commands in the outbox. Commands that Raft does not accept stay for a later turn. */
  propose(): void {
    const { state, nodeContext } = this.#replica;
    if (!this.#proposeFloor() || !this.#restartGate.pass()) return;
    if (this.#replica.isLeader) {
      this.#finalizeIfDue();
      this.#history.proposeIfDue();
    }
    const expiry = this.#leaseExpiry;
    if (expiry.isRecovering && expiry.resumeRevocations()) this.#releaseFences();
    if (expiry.isRunning && !expiry.isRecovering && !expiry.step()) this.#releaseHeldBack();
    // Until this term has committed an entry, a later leader may commit entries of earlier terms under the dots that this term skips.
    // Those entries may also carry the time of a wrong clock, which must be corrected before the next write.
    if ((state.header.dotTerm ?? state.header.expiry) !== undefined && state.header.term < this.#replica.currentTerm)
      return;
    if (this.renewalWait.isWaiting || nodeContext.clocks.regions.isListening) return;
    if (this.#replica.isLeader) this.#replica.renewals.submit();
    if (this.#outbox.length === 0) return this.#restartWaitIfEmpty();
    if (
      this.#batching.isWorthWaiting(this.#outboxOperations, nodeContext.now.monoMs, nodeContext.runningTime.isStarved)
    )
      return;
    const { batchBytesMax, batchCommandsMax } = nodeContext.options.limits;
    let at = 0;
    while (at < this.#outbox.length && this.#replica.isLeader) {
      const commands: Uint8Array[] = [];
      let bytes = 0;
      let operations = 0;
      let count = 0;
      let deleteBytes = 0;
      let revocations = 0;
      const decoding = new DecodeBudget(state.values.records);
      while (at + count < this.#outbox.length && commands.length < batchCommandsMax) {
        const item = this.#outbox[at + count] as QueuedCommand;
        if (count > 0 && bytes + deleteBytes + item.command.length > batchBytesMax) break;
        if (item.head?.kind === 'leaseRevoke' && ++revocations > revocationsPerEntryMax) break;
        if (!decoding.tryCharge(item.keys, item.decodeBytes)) break;
        if (item.head?.kind === 'leaseRevoke') deleteBytes += this.#addDeletes(commands, item.command, item.head);
        commands.push(item.command);
        count++;
        bytes += item.command.length;
        operations += item.operations;
      }
      const proposed = this.#replica.driveRaft().propose(encodeBatch(this.#header(), commands));
      if (!proposed.ok) break;
      at += count;
      this.#outboxBytes -= bytes;
      this.#outboxOperations -= operations;
      this.#batching.recordProposal(proposed.index, operations, nodeContext.now.monoMs);
    }
    if (at > 0) this.#outbox = this.#outbox.slice(at);
    if (this.#expiries.length > 0) this.#expiries = this.#expiries.filter((item) => this.#outbox.includes(item));
    this.#restartWaitIfEmpty();
  }

  #restartWaitIfEmpty(): void {
    if (this.#outbox.length + this.#replica.renewals.queuedCount === 0) this.renewalWait.recordSend();
  }

  /** Returns false while Raft refuses one of the commands. Whatever follows them in the log is applied at the floor. */
  #proposeFloor(): boolean {
    while (this.#toFloor.length > 0 && this.#append(this.#toFloor.slice(0, 1))) this.#toFloor.shift();
    return this.#toFloor.length === 0;
  }

  /** Partition 0 commits the version that this node has decided or learned, and the other partitions follow it. */
  #finalizeIfDue(): void {
    const { id, state, nodeContext, regionState } = this.#replica;
    const version = id === 0 ? nodeContext.versions.cluster : regionState.header.clusterVersion;
    const isNeeded =
      isLaterVersion(version, state.header.clusterVersion) && isLaterVersion(version, this.#proposedVersion);
    if (isNeeded && this.proposeTogether([{ kind: 'finalize', version }])) this.#proposedVersion = version;
  }

  /** Appends the exact deletes that precede a revocation to `commands`, and returns their size in bytes. */
  #addDeletes(commands: Uint8Array[], revocation: Uint8Array, head: CommandHead): number {
    const deletes = this.#leaseExpiry.deletesBefore(revocation, this.#pendingIds.get('fence')?.get(head) === true);
    commands.push(...deletes);
    return deletes.reduce((sum, { length }) => sum + length, 0);
  }

  #pushToOutbox(item: QueuedCommand): void {
    this.#outbox.push(item);
    this.#outboxOperations += item.operations;
    this.renewalWait.add(item.command);
    if (isExpiry(item.command)) this.#expiries.push(item);
    else if (isRenewalKind(item.head?.kind)) this.#moveExpiriesLast();
  }

  /** An `expire` command ends the leases that are due when it is proposed. That may include a lease whose renewal has just arrived. */
  #moveExpiriesLast(): void {
    for (const expiry of this.#expiries) this.#outbox.push(...this.#outbox.splice(this.#outbox.lastIndexOf(expiry), 1));
  }

  #releaseHeldBack(): void {
    for (const item of this.#heldBack) this.#pushToOutbox(item);
    this.#heldBack = [];
  }

  #releaseFences(): void {
    const fences = this.#heldBack.filter(({ head }) => head?.kind === 'fence');
    this.#heldBack = this.#heldBack.filter(({ head }) => head?.kind !== 'fence');
    for (const item of fences) {
      this.#releaseRevocation(item.head as CommandHead);
      this.#pushToOutbox(item);
    }
  }

  /**
   * Releases the held-back revocation with this ID. It may have begun to take effect, so it must enter the log before
   * its fence.
   */
  #releaseRevocation({ client, sequence }: CommandHead): void {
    const at = this.#heldBack.findIndex(
      ({ head }) => head?.kind === 'leaseRevoke' && head.client === client && head.sequence === sequence,
    );
    if (at < 0) return;
    const [item] = this.#heldBack.splice(at, 1) as [QueuedCommand];
    this.#pushToOutbox(item);
  }

  /** This leader's reading of the partition's cluster time. */
  clusterMs(): number {
    const { clusterTime, state, nodeContext } = this.#replica;
    return Math.max(state.header.clusterMs, clusterTime.at(nodeContext.now.monoMs));
  }

  /** Puts commands of the leader into one entry, so that they are applied together or not at all. */
  proposeTogether(commands: readonly Command[]): boolean {
    return this.#proposeFloor() && this.#restartGate.pass() && this.#append(commands);
  }

  #append(commands: readonly Command[]): boolean {
    return this.#replica.driveRaft().propose(encodeBatch(this.#header(), commands.map(commandBytes))).ok;
  }

  #header(): BatchHeader {
    const { clocks, options } = this.#replica.nodeContext;
    const { timing, replica, limits } = options;
    const stampMs = clocks.stampMs();
    const wallMs = clocks.regions.isListening ? stampMs : Math.max(0, Math.floor(clocks.wallMs()));
    // A replica of 0.8 applies the limit only to quorum-less writes.
    const limitMs = isAtLeast(this.#replica.state.header.clusterVersion, 9) ? stampMs : wallMs;
    return {
      wallMs,
      clampMs: limitMs + timing.maxClockSkewMs,
      clusterMs: this.clusterMs(),
      replica,
      valueBytesMax: limits.valueBytesMax,
    };
  }

  /** Queues a command that the leader itself issues. */
  proposeOwn(command: Command): void {
    this.add(commandBytes(command), null);
  }

  /** Runs on the leader in every tick, and proposes the removal of expired leases and records. */
  expireIfDue(): void {
    this.housekeeping.tick();
    if (this.isLogRestored) return;
    this.#lostLeases.tick();
    const { state, renewals } = this.#replica;
    // An expiry never overtakes a waiting renewal.
    if (state.leases.hasExpired(this.clusterMs())) renewals.submit();
    this.#retentionSchedule.tick();
  }

  /**
   * Queues a command, and returns false if it is rejected. A duplicate of a command in the outbox or the log counts as
   * accepted, and is dropped.
   */
  #enqueue(input: Omit<QueuedCommand, 'head' | 'keys'>): boolean {
    const head = commandHead(input.command);
    if (head !== null && this.#pendingIds.get(head.kind)?.get(head) === true) return true;
    if (head === null && needsSafeEviction(this.#replica, input.command)) this.proposeOwn({ kind: 'safeEviction' });
    const { reseeding, split } = this.#replica.state.header;
    if ((head !== null || isGlobalEntry(input.command)) && this.isLogRestored) return false;
    // Reseeding blocks writes, except for transaction steps while a split closes: reseeding waits for the split, and
    // the split for them.
    if (head !== null && reseeding !== null && !(split.stage === 'closes' && head.kind.startsWith('txn'))) return false;
    if (this.#outboxBytes + input.command.length > this.#replica.nodeContext.options.limits.queuedBytesMax)
      return false;
    if (head !== null) this.#pendingIdsOf(head.kind).set(head, true);
    if (head?.kind === 'fence') this.#releaseRevocation(head);
    const keys = keysToDecode(input.command, head?.kind);
    const { records, history } = this.#replica.state.values;
    const historyBytes =
      history.meta.isEnabled && keys.length > 0 && head?.kind !== 'update' && head?.kind !== 'promote'
        ? storedValuesCost(keys, records)
        : 0;
    const decodeBytes = input.decodeBytes + readCost(input.command, head?.kind, records) + historyBytes;
    const { forwardNumber, from, write, operations } = input;
    const command = head?.kind === 'leaseRenewals' ? this.#leaseExpiry.withoutEnding(input.command) : input.command;
    const item = { command, forwardNumber, from, write, operations, head, keys, decodeBytes };
    this.#outboxBytes += item.command.length;
    this.#replica.nodeContext.schedule.markBusy(this.#replica.id);
    if (this.#leaseExpiry.holdsBack(item.command, head?.kind)) this.#heldBack.push(item);
    else this.#pushToOutbox(item);
    return true;
  }

  #pendingIdsOf(kind: Command['kind']): ClientSequenceMap<true> {
    let idsOfKind = this.#pendingIds.get(kind);
    if (idsOfKind === undefined) this.#pendingIds.set(kind, (idsOfKind = new ClientSequenceMap()));
    return idsOfKind;
  }

  #isPromoted(command: Uint8Array): boolean {
    const dot = promotedDot(command);
    return dot !== null && this.#replica.state.header.context.has(dot);
  }

  #refuse(from: NodeId, number: number, commands: readonly Uint8Array[]): void {
    if (number === 0) return;
    const ids: { client: ClientId; sequence: number }[] = [];
    for (const bytes of commands) {
      const command = decodeCommand(new ByteReader(bytes));
      if ('id' in command && command.kind !== 'promote' && command.kind !== 'fence')
        ids.push({ client: command.id.client, sequence: command.id.sequence });
    }
    if (ids.length > 0)
      this.#replica.nodeContext.send(from, { kind: 'forwardRefused', partition: this.#replica.id, number, ids });
  }
}
