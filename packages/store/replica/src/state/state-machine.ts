import {
  assert,
  ByteReader,
  type ClientId,
  type NodeId,
  type PartitionId,
  type RegionId,
  type ReplicaId,
} from '@skerry/base';
import type { ConfigState } from '@skerry/raft';
import { stateKeys, type StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import type { Batch } from './batch.ts';
import { Checkpoints } from './integrity/checkpoints.ts';
import { hasRule } from './legacy/replay-rules.ts';
import {
  commandBytes,
  decodeCommand,
  commandTypeOf,
  isRenewalKind,
  type ClientCommand,
  type Command,
  type CommandId,
} from './command.ts';
import { sparedHidden } from './expiry/hidden-values.ts';
import { DuplicateWrites } from './offline/duplicate-writes.ts';
import type { ScannedRecord } from './values/deleted-ranges.ts';
import { encodeChanges, type AppliedChange } from './watch/feed.ts';
import type { GlobalMessage } from './global/messages.ts';
import { emptyHeader, keyFilterOf, type StateHeader } from './header.ts';
import { HeaderWriter, readHeader } from './stored-header.ts';
import { IdempotencyRecords } from './retries/idempotency.ts';
import { decodeKeyRecord, publishedValue, type KeyRecord } from './values/key-record.ts';
import { Leases } from './leases/leases.ts';
import { decodeConflict } from './values/ledger.ts';
import type { Machine, EntryOutcome, WriteDefinition } from './machine.ts';
import { Members } from './members/members.ts';
import { Placement } from './placement/placement.ts';
import { Receipts, type ClientWriteId } from './offline/receipts.ts';
import type { BackupRecording } from './backups/recording.ts';
import { RecordScrub } from './integrity/record-scrub.ts';
import { Regions } from './regions/regions.ts';
import { isSmallResult, type CommandResult, type KeyedResult } from './result.ts';
import { clientCreatedMs, RetryTable, type RetryRecord } from './retries/retry-table.ts';
import { CrossPartitionState } from './transactions/cross-partition-state.ts';
import type { ConflictCount } from './values/conflict-recorder.ts';
import { Values } from './values/values.ts';
import { hasMovedKey, intervalsOf, lockRequestOf } from './transactions/lock-request.ts';
import type { StorageRange, StorageRecord } from '../ports/storage.ts';
import { publishExpiriesIn } from './expiry/expired-values.ts';
import { awaitsOpenRequest, blockingKeyOf } from './global/dependent-commands.ts';

/** The result of applying one log entry. */
export interface AppliedBatch extends Readonly<EntryOutcome> {
  readonly index: number;
  readonly changes: readonly AppliedChange[];
  readonly conflicts: readonly ConflictCount[];
  /**
   * The number of operations from other regions whose timestamps are further in the future than the allowed clock skew.
   */
  readonly stampsAhead: number;
  readonly globalMessages: readonly GlobalMessage[];
}

export interface StateOptions {
  readonly region: RegionId;
  readonly partition: PartitionId;
  readonly generation: number;
  readonly initial: { readonly config: ConfigState; readonly applied: number; readonly term: number };
}

/**
 * The replicated state of one partition, which is a deterministic function of the Raft log. All replicas that have
 * applied the same index have the same records, although they write them to disk at different times.
 */
export class StateMachine implements Machine {
  readonly partition: PartitionId;
  readonly keys: StateKeys;
  readonly header: StateHeader;
  readonly retries: RetryTable;
  readonly idempotency: IdempotencyRecords;
  readonly leases: Leases;
  readonly members: Members;
  readonly placement: Placement;
  readonly duplicates: DuplicateWrites;
  readonly receipts: Receipts;
  readonly values: Values;
  readonly regions: Regions;
  readonly crossPartition: CrossPartitionState;
  readonly checkpoints: Checkpoints;
  readonly recordScrub: RecordScrub;
  readonly recordings: Set<BackupRecording> = new Set();
  readonly store: StagedStore;
  readonly owns: (key: string) => boolean;
  /** The outcome of the log entry that is being applied. */
  outcome: EntryOutcome = emptyOutcome();
  /** The last applied index, not counting the entries that only renewed leases. */
  changedIndex: number;
  /** The command that is being applied. It remains set after an exception, so that a halted replica can name its keys. */
  executing: Command | null = null;
  readonly #headerWriter: HeaderWriter;
  #headerDirty = false;

  /** Opens the state of `generation`, or starts an empty one from `initial`. */
  constructor(store: StagedStore, { region, partition, generation, initial }: StateOptions) {
    this.store = store;
    this.partition = partition;
    this.keys = stateKeys(partition, generation);
    this.#headerWriter = new HeaderWriter(store, this.keys);
    const stored = readHeader(store, this.keys);
    // A node that never managed to join may have stored an empty state, and may now be started to bootstrap a region.
    const isNew = stored === null || stored.applied < initial.applied;
    this.header = isNew ? emptyHeader(initial.config, initial.applied, initial.term) : stored;
    this.#headerDirty = isNew;
    this.changedIndex = this.header.applied;
    const owns = keyFilterOf(partition, this.header);
    this.owns = owns;
    const isSplit = this.header.split.modulus > 0;
    this.retries = new RetryTable(
      this.keys,
      store,
      () => isSplit || hasRule(this.header.clusterVersion, 'archivesSequences'),
    );
    this.idempotency = new IdempotencyRecords(this.keys, store, this.header);
    this.leases = new Leases(this.keys, store, { owns, clusterMs: this.header.clusterMs });
    this.members = new Members(this.keys, store);
    this.placement = new Placement(this.keys, store);
    this.receipts = new Receipts(this.keys, store, this.header.receipts);
    this.duplicates = new DuplicateWrites(this.keys, store, this);
    const parts = { keys: this.keys, store, header: this.header, region, partition, owns };
    this.crossPartition = new CrossPartitionState(this.keys, store);
    this.values = new Values({
      ...parts,
      leases: this.leases,
      isReserved: (key) => this.crossPartition.isReserved(key),
    });
    this.regions = new Regions({ ...parts, values: this.values });
    this.recordScrub = new RecordScrub(parts, !isNew);
    const { digests, records } = this.values;
    this.checkpoints = new Checkpoints({
      header: this.header,
      writeHash: store.writeHash,
      sums: records.sums,
      digests,
    });
  }

  /** True if no cross-partition transaction, local or from another region, is in progress in this partition. */
  get isSettled(): boolean {
    return this.crossPartition.hasNoOpenTxns && this.regions.arrivals.isEmpty;
  }

  get applied(): number {
    return this.header.applied;
  }

  /** The committed record, tombstones included. */
  read(key: string): KeyRecord | null {
    return this.values.read(key);
  }

  /** The stored key records in `range`, whose bounds are storage keys. */
  keyRecords(range: StorageRange): Iterable<StorageRecord> {
    return this.header.split.modulus === 0 ? this.store.scan(range) : this.#ownedRecords(range);
  }

  /** Like {@link keyRecords}, for readers that have no use for tombstones and hidden values: it may omit them. */
  visibleRecords(range: Pick<StorageRange, 'from' | 'to'>): Iterable<ScannedRecord> {
    return this.values.records.deletedRanges.scan(range, (part) => this.keyRecords(part));
  }

  /** Like {@link visibleRecords}, and may also omit the values that have expired by the committed time. */
  liveRecords(range: StorageRange): Iterable<ScannedRecord> {
    if (this.header.expiry === undefined) return this.visibleRecords(range);
    return this.values.records.expiredRanges.scan(range, (part) => this.keyRecords(part));
  }

  /** Like {@link visibleRecords}, but omits nothing. */
  *allRecords(range: StorageRange): Iterable<ScannedRecord> {
    for (const { key, value } of this.keyRecords(range)) {
      const record = (): KeyRecord => decodeKeyRecord(value);
      yield { key, value, record, decode: () => publishedValue(record()) };
    }
  }

  /** Skips the keys that a split has moved away, because they are deleted only gradually. */
  *#ownedRecords({ limit = Number.POSITIVE_INFINITY, ...range }: StorageRange): Iterable<StorageRecord> {
    let remaining = limit;
    for (const record of remaining > 0 ? this.store.scan(range) : []) {
      if (!this.owns(record.key.slice(this.keys.userFrom.length))) continue;
      yield record;
      if (--remaining === 0) return;
    }
  }

  /** Advances the applied index past an entry without commands: a no-op or a configuration change. */
  skip(index: number, term: number, config: ConfigState | null): void {
    this.#advance(index, term);
    this.changedIndex = index;
    if (config !== null) this.header.config = config;
  }

  /** Applies one log entry. `entry` is the data that `batch` was decoded from, if available. */
  apply(index: number, term: number, batch: Batch, entry: Uint8Array | null = null): AppliedBatch {
    this.checkpoints.beginEntry(batch.clusterMs);
    this.#advance(index, term);
    if (batch.commands.length === 0 || !batch.commands.every(({ kind }) => isRenewalKind(kind)))
      this.changedIndex = index;
    this.header.clusterMs = Math.max(this.header.clusterMs, batch.clusterMs);
    this.outcome = emptyOutcome();
    this.values.begin(batch);
    this.regions.arrivals.releaseFreed();
    for (const command of batch.commands) {
      if (this.header.split.modulus > 0 && hasMovedKey(this, command)) continue;
      if (!this.crossPartition.isIdle && this.#queueIfLocked(command, batch)) continue;
      this.#execute(command);
      if (this.crossPartition.hasReleased) this.#executeUnblocked(batch);
    }
    // A closing split takes effect once no key is locked and no joint Raft configuration is in effect.
    if (
      this.header.split.stage === 'closes' &&
      this.crossPartition.isIdle &&
      this.header.config.votersOutgoing.length === 0
    )
      this.header.split = { ...this.header.split, stage: 'due' };
    this.outcome.settled.push(...this.regions.arrivals.takeSettled());
    const { changes, conflicts, stampsAhead } = this.values.end();
    if (changes.length > 0) this.store.defer(this.keys.feed(index), encodeChanges(changes, entry));
    this.values.history.feedPurges.onChanges(changes);
    this.checkpoints.endEntry();
    for (const recording of this.recordings)
      recording.recordChanges(
        index,
        changes.map(({ key }) => key),
      );
    const globalMessages = this.values.global.takeApplied();
    return { index, ...this.outcome, changes, conflicts, stampsAhead, globalMessages };
  }

  /**
   * Stages the state that is cached in decoded form as deferred writes. Call it before those writes are put into a
   * storage batch.
   */
  save(): void {
    this.retries.save();
    this.receipts.save();
    this.values.digests.save();
    if (!this.#headerDirty) return;
    this.#headerWriter.write(this.header);
    this.#headerDirty = false;
  }

  /** Starts the change feed after the applied index. Call it after installing a snapshot, which has no earlier feed. */
  startFeed(): void {
    this.header.feedFirst = this.header.applied + 1;
    this.#headerDirty = true;
  }

  /** Deletes the change feed up to and including `index`. Watches with an earlier cursor must start over. */
  trimFeed(index: number): void {
    if (index < this.header.feedFirst) return;
    for (const { key } of this.store.scan({
      from: this.keys.feed(this.header.feedFirst),
      to: this.keys.feed(index + 1),
    })) {
      this.store.deferDelete(key);
    }
    this.values.history.feedPurges.trim(index);
    this.header.feedFirst = index + 1;
    this.#headerDirty = true;
  }

  #advance(index: number, term: number): void {
    assert(index === this.header.applied + 1, 'entries are applied in order, each once', {
      index,
      applied: this.header.applied,
    });
    this.header.applied = index;
    this.header.term = term;
    this.#headerDirty = true;
  }

  /**
   * Queues the command and returns true if a transaction has locked its keys, or if earlier commands are already
   * waiting for them.
   */
  #queueIfLocked(command: Command, { replica }: Batch): boolean {
    const request = lockRequestOf(this, command);
    if (request === null || !this.crossPartition.conflictsWith(request.touch)) return false;
    this.crossPartition.wait({ ...request, command: commandBytes(command), speaker: replica });
    return true;
  }

  #executeUnblocked({ replica }: Batch): void {
    for (const { command, speaker } of this.crossPartition.takeUnblocked()) {
      this.values.setWriter(speaker);
      this.#execute(decodeCommand(new ByteReader(command)));
    }
    this.values.setWriter(replica);
  }

  #execute(command: Command): void {
    const type = commandTypeOf(command);
    this.executing = command;
    this.values.lastKeyRead = null;
    if (this.values.expiry.hasUnpublished) publishExpiriesIn(this, intervalsOf(this, command));
    if ('id' in command) this.values.history.note = command.id.note ?? null;
    if ('apply' in type) type.apply(this, command as Parameters<typeof type.apply>[1]);
    else this.#executeClientWrite(command as ClientCommand, type);
    this.values.endCommand();
    this.executing = null;
  }

  /** Runs a client's write, unless it has already been applied, was fenced, or is too old. */
  #executeClientWrite(command: ClientCommand, type: WriteDefinition<ClientCommand>): void {
    const { id } = command;
    const { results } = this.outcome;
    const retryRecord = this.retryRecordOf(id, this.header.retryHorizonMs);
    if (retryRecord === null || retryRecord.revived) {
      results.push({ id, result: { kind: 'error', code: 'SESSION_EXPIRED' } });
      return;
    }
    if (retryRecord.done.has(id.sequence)) {
      const first = this.resultOf(retryRecord, id);
      results.push({ id, result: first ?? { kind: 'error', code: 'SEQUENCE_ANSWERED' } });
      return;
    }
    if (id.sequence < retryRecord.answeredBelow) {
      results.push({ id, result: { kind: 'error', code: 'SEQUENCE_ANSWERED' } });
      return;
    }
    if (blockingKeyOf(this, command) !== null) {
      results.push({ id, result: awaitsOpenRequest });
      return;
    }
    // A re-seeding replaces the state and would lose this write, so report it as not applied.
    const result =
      this.header.reseeding === null ? withResultKey(this.#runIdempotently(command, type), command) : notApplied;
    if (result !== sparedHidden) this.retries.finish(id.client, retryRecord, { sequence: id.sequence, result });
    results.push({ id, result });
  }

  #runIdempotently(command: ClientCommand, type: WriteDefinition<ClientCommand>): CommandResult {
    const { idempotency } = command.id;
    return idempotency === undefined
      ? type.answer(this, command)
      : this.idempotency.runOnce(idempotency, type.answer.bind(type, this, command));
  }

  /** The result of a completed write; null if the client has acknowledged it and it was dropped. */
  resultOf(retryRecord: RetryRecord, id: ClientWriteId): CommandResult | null {
    const keptResult = retryRecord.results.get(id.sequence);
    if (keptResult !== undefined || !retryRecord.promoted.has(id.sequence)) return keptResult ?? null;
    const first = this.receipts.findByWriteId(id);
    return first === null ? null : { kind: 'promoted', stamp: first.receipt.stamp, dot: first.dot };
  }

  /**
   * Finds or creates the client's retry record. Returns null if it is unknown and older than `horizonMs`, because it may
   * have expired.
   */
  retryRecordOf(id: CommandId, horizonMs: number): RetryRecord | null {
    const { clusterMs } = this.header;
    let retryRecord = this.retries.find(id.client);
    if (retryRecord === null) {
      if (clientCreatedMs(id.client) < horizonMs) return null;
      const revived = clientCreatedMs(id.client) < this.header.retryHorizonMs;
      retryRecord = this.#createSession(id.client, revived);
    }
    this.retries.touch(id.client, retryRecord, { clusterMs, answeredBelow: id.answeredBelow });
    return retryRecord;
  }

  internalRetryRecordOf({ client, answeredBelow }: CommandId): RetryRecord {
    const { clusterMs } = this.header;
    const retryRecord = this.retries.find(client) ?? this.#createSession(client, false);
    this.retries.touch(client, retryRecord, { clusterMs, answeredBelow });
    return retryRecord;
  }

  /**
   * A retry record must not expire before the horizon has passed its ID, which can be ahead of the cluster time. Before cluster
   * version 0.5, it therefore counts as active until the ID's time. From then on, `state/retention/collection.ts` checks the horizon itself.
   */
  #createSession(client: ClientId, revived: boolean): RetryRecord {
    const { clusterMs, clusterVersion } = this.header;
    const lastActiveMs = hasRule(clusterVersion, 'expiryChecksHorizon')
      ? clusterMs
      : Math.max(clusterMs, clientCreatedMs(client));
    return this.retries.create(client, { lastActiveMs, revived });
  }

  /** The cluster time of the oldest record in the conflict ledger; infinity if the ledger is empty. */
  oldestConflictMs(): number {
    const { first, next } = this.header.conflicts;
    // A purge leaves gaps in the numbers.
    const [record] =
      first === next ? [] : this.store.scan({ ...this.keys.range('o'), from: this.keys.conflict(first), limit: 1 });
    return record === undefined ? Number.POSITIVE_INFINITY : decodeConflict(record.value).clusterMs;
  }

  /** The conflict ledger's records with numbers below `number`, newest first. */
  *conflictsBelow(
    number: number,
  ): Generator<{ readonly number: number; readonly record: Uint8Array }, void, undefined> {
    const all = this.keys.range('o');
    const range = {
      from: all.from,
      to: number < this.header.conflicts.next ? this.keys.conflict(number) : all.to,
      reverse: true,
    };
    for (const { key, value } of this.store.scan(range))
      yield { number: Number.parseInt(key.slice(-12), 16), record: value };
  }

  admittedAs(node: NodeId): ReplicaId | null {
    return this.header.admitted.get(node) ?? null;
  }
}

const notApplied: CommandResult = { kind: 'notApplied' };

function withResultKey(result: CommandResult, command: ClientCommand): CommandResult | KeyedResult {
  return isSmallResult(result) || !('key' in command) ? result : { ...result, subject: command.key };
}

function emptyOutcome(): EntryOutcome {
  return {
    results: [],
    settled: [],
    ended: [],
    txnParts: [],
    membersChanged: false,
    regionsChanged: false,
    conflictsDropped: 0,
  };
}
