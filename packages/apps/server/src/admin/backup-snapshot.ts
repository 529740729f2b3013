import { setTimeout as pause } from 'node:timers/promises';
import type { CutPoint, PartitionHistory } from '@skerry/protocol';
import {
  storedPartitions,
  type OpenRecording,
  type OutOfServiceReplica,
  type StorageView,
  type StoredPartition,
  type UnsettledWrites,
} from '@skerry/replica';
import type { NodeCoreLike, OpenRequests } from '@skerry/node';
import { expectAnswer, requireInTime } from '../http/bodies.ts';
import { HttpError } from '../http/problem.ts';
import type { BackupHeader } from './backup-lines.ts';

export interface BackupParts {
  readonly requests: OpenRequests;
  /** The applied log index of each partition, or null for a partition that this node does not host. */
  readonly applied: () => readonly (number | null)[];
  /** Submits all applied state to the disk. */
  readonly save: () => void;
  /** Null until the node has started. */
  readonly core: () => Pick<NodeCoreLike, 'status' | 'startRecording'> | null;
  readonly initialPartitions: number;
  readonly origin: Pick<BackupHeader, 'cluster' | 'region' | 'node'>;
}

/** What a node has besides its storage. Take it before the view is opened, so that a write which settles meanwhile is in one of them. */
export interface LocalFacts {
  /** By partition. */
  readonly unsettled: readonly UnsettledWrites[];
  readonly outOfService: readonly OutOfServiceReplica[];
  /** The number of partitions that the region started with. */
  readonly initialPartitions: number;
}

const quorumTimeoutMs = 10_000;
/**
 * Applied state normally becomes durable within tens of milliseconds, so this timeout means that the disk has failed.
 */
const durableTimeoutMs = 10_000;
/** The maximum time that a backup without a quorum waits for the disk. */
const localSaveMsMax = 2_000;

/**
 * One node's part of a backup. Replicas apply their logs independently, so a storage view may contain only half of a
 * transaction. The node therefore records what it applies before and after it opens the view, and `consistentCut`
 * chooses how much of that to add. Writes are never blocked.
 * The steps are {@link record}, {@link open}, {@link close} and {@link at}. If a backup has several parts, every part
 * must finish one step before any part begins the next.
 */
export class BackupSnapshot {
  /** The number of partitions in the region. */
  readonly count: number;
  readonly #parts: BackupParts;
  readonly #partitionIds: readonly number[];
  /** A halt can interrupt a split for good, and must not prevent the backup of a node (I35). */
  readonly #allowsSplit: boolean;
  readonly #recordings = new Map<number, OpenRecording>();
  #opened: { readonly view: StorageView; readonly partitions: readonly StoredPartition[] } | null = null;
  #isReleased = false;

  /** `wanted` lists the partitions to back up. `hosted` means those of this node, even in the middle of a split. */
  constructor(parts: BackupParts, wanted: readonly number[] | 'all' | 'hosted') {
    const applied = parts.applied();
    this.#parts = parts;
    this.count = applied.length;
    this.#allowsSplit = wanted === 'hosted';
    const isWanted = (partition: number): boolean => wanted === 'all' || applied[partition] !== null;
    this.#partitionIds = typeof wanted === 'string' ? [...applied.keys()].filter(isWanted) : [...new Set(wanted)];
  }

  get isReleased(): boolean {
    return this.#isReleased;
  }

  /** Starts recording what the wanted partitions apply. */
  record(): void {
    const core = this.#soundCore();
    for (const partition of this.#partitionIds) this.#recordings.set(partition, core.startRecording(partition));
  }

  /** Opens a view that has everything acknowledged so far. */
  async open(): Promise<void> {
    await this.#catchUp();
    if (!(await this.#save(durableTimeoutMs)))
      throw new HttpError(
        'STORAGE_FULL',
        'this node could not write its committed data to disk in time; take the backup from another node',
      );
    this.#openView();
  }

  /** Opens a view without a quorum and without a recording. If the disk is full or hangs, the view has what is stored. */
  async openLocal(): Promise<{
    readonly facts: LocalFacts;
    readonly header: Pick<BackupHeader, 'nodes' | 'isUnsaved' | 'diverged'>;
  }> {
    const { status } = this.#core();
    const { initialPartitions } = this.#parts;
    const facts = { unsettled: status.unsettledWrites(), outOfService: status.outOfService(), initialPartitions };
    const nodes = status
      .regions()
      .flatMap(({ region, state, nodes: members }) =>
        state === 'evicted' ? [] : members.map(({ node }) => `${region}/${node}`),
      );
    const isSaved = await this.#save(localSaveMsMax);
    this.#openView();
    const diverged = this.#divergedPartitions();
    return { facts, header: { nodes, ...(!isSaved && { isUnsaved: true }), ...(diverged.length > 0 && { diverged }) } };
  }

  /** Stops the recording once it includes the end of every transaction that has been decided so far. */
  async close(): Promise<PartitionHistory[]> {
    await this.#catchUp();
    // Throws if a partition has moved away or diverged meanwhile.
    this.#soundCore();
    return this.#view().partitions.map(({ partition, applied }) => {
      const open = this.#recordings.get(partition);
      if (open?.stop() !== true)
        throw new HttpError('BAD_REQUEST', `partition ${partition} was replaced or split meanwhile; retry the backup`);
      return { partition, applied, transactions: open.recording.transactions };
    });
  }

  /** The view, and each partition advanced to its point in `cut` with the recorded changes. */
  at(cut: readonly CutPoint[]): { readonly view: StorageView; readonly partitions: readonly StoredPartition[] } {
    const { view, partitions } = this.#view();
    const advanced = partitions.map((stored) => {
      const point = cut.find(({ partition }) => partition === stored.partition);
      const recording = this.#recordings.get(stored.partition)?.recording;
      if (point === undefined || recording === undefined) return stored;
      return { ...stored, applied: point.upTo, newer: recording.changes({ ...point, after: stored.applied }) };
    });
    return { view, partitions: advanced };
  }

  release(): void {
    this.#isReleased = true;
    for (const { stop } of this.#recordings.values()) stop();
    this.#opened?.view.close();
    this.#opened = null;
  }

  #view(): { readonly view: StorageView; readonly partitions: readonly StoredPartition[] } {
    if (this.#opened === null) throw new HttpError('BAD_REQUEST', 'the backup is not open; retry the backup');
    return this.#opened;
  }

  /** Throws unless this node hosts all wanted partitions. */
  #core(): NonNullable<ReturnType<BackupParts['core']>> {
    const core = this.#parts.core();
    if (core === null) throw new HttpError('NO_LEADER', 'the node is not ready yet');
    const appliedIndexes = this.#parts.applied();
    const notHosted = this.#partitionIds.find((partition) => typeof appliedIndexes[partition] !== 'number');
    if (notHosted === undefined) return core;
    throw new HttpError(
      'BAD_REQUEST',
      `partition ${notHosted} is not hosted on this node; use skerry backup save, which reads from all nodes`,
    );
  }

  /** Only a local backup may have the values of a diverged replica, and its header then says so (I36). */
  #soundCore(): NonNullable<ReturnType<BackupParts['core']>> {
    const core = this.#core();
    const [diverged] = this.#divergedPartitions();
    if (diverged === undefined) return core;
    throw new HttpError(
      'BAD_REQUEST',
      `the replica of partition ${diverged} on ${this.#parts.origin.node} has diverged; connect to another node that hosts it`,
    );
  }

  #divergedPartitions(): number[] {
    return this.#core()
      .status.outOfService()
      .filter(({ kind, partition }) => kind === 'diverged' && this.#partitionIds.includes(partition))
      .map(({ partition }) => partition);
  }

  /** A consistent list waits for every partition's log, and for the transactions that hold keys in it. */
  async #catchUp(): Promise<void> {
    const operation = { kind: 'list', prefix: '', after: '', limit: 1, keysOnly: true, consistent: true } as const;
    const { answer } = this.#parts.requests.ask({ operation, timeoutMs: quorumTimeoutMs }, null);
    requireInTime(expectAnswer(await answer, 'list'));
  }

  /** Whether everything applied so far became durable in time. */
  async #save(timeoutMs: number): Promise<boolean> {
    const targetIndexes = this.#parts.applied();
    this.#parts.save();
    for (const untilMs = performance.now() + timeoutMs; performance.now() < untilMs; await pause(10)) {
      const durable = storedPartitions(this.#core().status.stored);
      if (
        this.#partitionIds.every((partition) => (durable[partition]?.applied ?? 0) >= (targetIndexes[partition] ?? 0))
      )
        return true;
    }
    return false;
  }

  #openView(): void {
    if (this.#isReleased || this.#opened !== null)
      throw new HttpError('BAD_REQUEST', 'the backup has ended or is already open; retry the backup');
    const view = this.#core().status.stored.view();
    const all = storedPartitions(view);
    const partitions = all.filter(({ partition }) => this.#partitionIds.includes(partition));
    this.#opened = { view, partitions };
    // During a split, an unsplit partition here and a half from another node would duplicate keys, and a half without
    // its sibling would lack some.
    const isSplit = all.some(({ modulus }) => modulus > 0);
    const isUneven = !this.#allowsSplit && partitions.some(({ modulus }) => modulus !== this.count);
    if (isSplit && (all.length !== this.count || isUneven))
      throw new HttpError('BAD_REQUEST', 'a partition split is in progress; retry the backup when it has finished');
  }
}
