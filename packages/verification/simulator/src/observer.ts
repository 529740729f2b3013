import { assertPresent, ByteReader, crc32, hashText, utf8Decode } from '@skerry/base';
import { placementHashOf } from '@skerry/protocol';
import {
  ClampChecker,
  LeaderChecker,
  LogChecker,
  StateChecker,
  type LogPlace,
  type RegionLogChecker,
} from '@skerry/checkers';
import { decodeOperation, decodeStamp, dotToText, stampToText } from '@skerry/crdt';
import { decodeConfigState } from '@skerry/raft';
import { decodeChanges, resolveChange, type Effects, type PeerMessage } from '@skerry/replica';
import { homeOf, type Machine } from '@skerry/testing/internal';
import type { Plan } from './plan.ts';
import type { Sometimes } from './sometimes.ts';
import { headerFacts, type HeaderFacts } from './state-header.ts';
import { divergingPrefix, recordAsWritten } from './shared-fate/wrong-bytes.ts';
import type { Shared } from './shared.ts';
import type { RunViolation } from './violation.ts';

type Writes = NonNullable<Effects['batch']>['writes'];

/** A committed change of a key, as recorded in a node's change feed. */
export interface Committed {
  readonly partition: number;
  readonly index: number;
  readonly key: string;
  /** Null for a delete, or for a value that is not text. */
  readonly value: string | null;
  readonly isDeleted: boolean;
  readonly version: string;
  /** The index of the region that made the write, or -1 for a delete whose origin is unknown. */
  readonly home: number;
  /** True if the value's type is not register. `value` is then null. */
  readonly typed: boolean;
  /** The change took effect between these two positions in the sequence of client events. */
  readonly afterAt: number;
  readonly beforeAt: number;
}

/** The durable applied state of one node and partition. */
interface StateHash {
  generation: number;
  /** For each of the two generations, the hash of each record and the sum of all hashes. */
  readonly generations: readonly [GenerationHash, GenerationHash];
}

interface GenerationHash {
  readonly records: Map<string, number>;
  sum: number;
  header: HeaderFacts | null;
}

/**
 * Observes the disk writes and messages of the machines, which clients cannot see, and feeds them to the checkers of
 * the invariants that must hold at every step: one leader per term (I1), matching logs and committed changes (I2),
 * equal state at equal applied index, region logs in order and without gaps (I10), and timestamps within their limits.
 */
export class Observer {
  /** The nodes whose election timeout has run out, since a checker last cleared the set. */
  readonly campaigners: Set<string> = new Set();
  readonly violations: RunViolation[] = [];
  /** Every committed change that any node applied, by partition and index. */
  readonly committed: Committed[] = [];
  /** Called for each batch of commands that a node writes to its Raft log, committed or not. */
  onBatch: (partition: number, batch: Uint8Array) => void = () => {};
  readonly #plan: Plan;
  readonly #position: () => number;
  /** For each partition and index, the position in the client events at which an entry was first written there. */
  readonly #writtenAt: Map<string, number> = new Map();
  readonly #sometimes: Sometimes;
  readonly #alarms: Shared['alarms'];
  #leaders: LeaderChecker = new LeaderChecker();
  #logs: LogChecker = new LogChecker();
  readonly #explains: boolean;
  #states: StateChecker;
  /** The run has cross-partition transactions, whose timestamps are reserved in an earlier entry. */
  readonly #reservesStamps: boolean;
  #clamps: ClampChecker;
  /** This checker is shared by all regions. */
  readonly #regionLogs: RegionLogChecker;
  /** The partitions that have had a committed change. */
  readonly #fed: Set<number> = new Set();
  /** The IDs of all logs that this region has ever written. */
  readonly #ownLogs: Set<number> = new Set();
  readonly #lastTerms: Map<number, number> = new Map();
  readonly #hashes: Map<string, StateHash> = new Map();
  /**
   * The data of the latest entry for each machine, partition and index. The change feed refers to values in these
   * entries.
   */
  readonly #entryData: Map<string, Uint8Array> = new Map();
  /** The first dot of each quorum-less write, by client and sequence number. */
  readonly #copies: Map<string, string> = new Map();
  readonly #snapshotsUnderWay: Map<string, number> = new Map();

  constructor(plan: Plan, { explains, sometimes, position, regionLogs, alarms }: Shared) {
    this.#alarms = alarms;
    this.#plan = plan;
    this.#sometimes = sometimes;
    this.#position = position;
    this.#explains = explains;
    this.#states = new StateChecker({ explains });
    this.#reservesStamps =
      (plan.accounts ?? 0) > 0 ||
      plan.splits !== undefined ||
      plan.deadlines !== undefined ||
      plan.global !== undefined ||
      plan.instances !== undefined ||
      plan.sessions !== undefined;
    this.#clamps = new ClampChecker({ promises: this.#reservesStamps });
    this.#regionLogs = regionLogs;
  }

  /** Observes a message that a process sent. */
  sent(machine: Machine, message: PeerMessage): void {
    if (message.kind === 'chunk') {
      this.#snapshotsUnderWay.set(`${message.partition}`, message.term);
      if (message.last) this.#snapshotsUnderWay.delete(`${message.partition}`);
    }
    if (message.kind !== 'raft') return;
    const { kind, term } = message.message;
    if (kind === 'preVote') this.campaigners.add(machine.name);
    if (kind !== 'append' && kind !== 'commit' && kind !== 'heartbeat' && kind !== 'snapshot') return;
    const { partition } = message;
    const claim = this.#leaders.claims({ partition, term, node: machine.name });
    if (claim === 'known') return;
    if (claim !== 'first') return this.#judge(claim);
    const last = this.#lastTerms.get(partition);
    this.#lastTerms.set(partition, Math.max(last ?? 0, term));
    if (last !== undefined) this.#sometimes.saw('leader changed');
    if (this.#snapshotsUnderWay.delete(`${partition}`)) this.#sometimes.saw('leader changed during snapshot');
  }

  /** Observes a batch that a process submitted to its disk. */
  written(machine: Machine, writes: Writes): void {
    for (const { key, value } of writes) {
      if (key.startsWith('s/')) {
        if (value === null) continue;
        const letter = key.charAt(letterAt);
        if (letter === 'o') this.#sometimes.saw('conflict recorded');
        if (letter === 'f' && !key.startsWith('f/p/', letterAt))
          this.#feed(machine, {
            partition: partitionOf(key),
            index: Number.parseInt(key.slice(letterAt + 2), 16),
            value,
          });
      } else if (key.startsWith('r/') && key.endsWith('/gen')) this.#sometimes.saw('snapshot installed');
      else if (key.startsWith('r/') && key.endsWith('/log')) this.#sometimes.saw('log compacted');
      else if (key.startsWith('w/') && value !== null) this.#pending(key, value);
      else if (key.startsWith('l/')) this.#entry(machine, key, value);
    }
  }

  /** Observes a batch that has become durable. */
  durable(machine: Machine, writes: Writes): void {
    for (const partition of this.#hashWrites(machine, writes) ?? []) this.#compareState(machine, partition);
  }

  /** Observes the older copy that has replaced a machine's disk. */
  setBack(machine: Machine, records: Writes): void {
    this.wiped(machine);
    this.#regionLogs.putBack(folderOf(machine), []);
    this.#hashWrites(machine, records);
  }

  /** Returns the partitions whose saved state has changed, or null if there are none. */
  #hashWrites(machine: Machine, writes: Writes): Set<number> | null {
    let touched: Set<number> | null = null;
    for (const { key, value } of writes) {
      if (key.startsWith('r/') && key.endsWith('/gen')) {
        const partition = partitionOf(key);
        const hash = this.#hashOf(machine, partition);
        const generation = value?.[0] ?? 0;
        // The node deletes the generation that it switches away from.
        if (generation !== hash.generation)
          this.#regionLogs.deleted({ node: folderOf(machine), partition, generation: hash.generation });
        hash.generation = generation;
        (touched ??= new Set()).add(partition);
      }
      if (!key.startsWith('s/')) continue;
      const letter = key.charAt(letterAt);
      if (letter === 'f') continue;
      const partition = partitionOf(key);
      const generation = (key.charCodeAt(7) - 48) as 0 | 1;
      const rest = key.slice(letterAt);
      const state = this.#hashOf(machine, partition).generations[generation];
      if (letter === 'g' && value !== null)
        this.#regionLog({ node: folderOf(machine), partition, generation }, rest, value);
      if (rest !== 'h') put(state, rest, value === null ? 0 : crc32(recordAsWritten(rest, value), hashText(rest)));
      else {
        state.header = value === null ? null : headerFacts(value);
        put(state, rest, state.header === null ? 0 : crc32(state.header.common, hashText(rest)));
        // Check the replica only when it saves a header. Between two saves, the active state has history chunks that
        // are ahead of its header.
        if (generation === this.#hashOf(machine, partition).generation) (touched ??= new Set()).add(partition);
      }
    }
    return touched;
  }

  /**
   * Rereads the log of a starting node. A crash may have undone the replacement of an entry, so the old entry may be
   * back.
   */
  starts(machine: Machine): void {
    for (const { key, value } of machine.storage.scan({ from: 'l/', to: 'l0' })) {
      const { index, data } = entryIn(value);
      this.#entryData.set(`${machine.name}/${partitionOf(key)}/${index}`, data);
    }
  }

  /** Forgets the state hashes of a machine whose disk was wiped. */
  wiped(machine: Machine): void {
    for (let partition = 0; partition < (this.#plan.splits?.count ?? this.#plan.partitionCount); partition++)
      this.#hashes.delete(`${machine.name}/${partition}`);
  }

  /**
   * Resets the checkers after all disks were restored from a backup, because terms, indexes and region-log sequence
   * numbers will be reused. `liveLogs` may be so new that no saved state has shown them.
   */
  putBack(disks: ReadonlyMap<Machine, Writes>, liveLogs: readonly number[]): void {
    const logs = [...this.#ownLogs, ...liveLogs];
    this.#leaders = new LeaderChecker();
    this.#logs = new LogChecker();
    this.#clamps = new ClampChecker({ promises: this.#reservesStamps });
    this.#hashes.clear();
    for (const [machine, records] of disks) {
      this.#regionLogs.putBack(folderOf(machine), logs);
      for (const { key, value } of records) if (key.startsWith('l/')) this.#entry(machine, key, value);
      // A backup taken between two saves has chunks of history that are ahead of its header, so it equals no other state.
      this.#states = new StateChecker({ explains: this.#explains });
      this.durable(machine, records);
    }
    this.#states = new StateChecker({ explains: this.#explains });
  }

  /**
   * Resets the checkers for a sole-survivor recovery, which changes the node's state and log without a log entry. All
   * other nodes are gone, so no replica can disagree.
   */
  standsAlone(): void {
    this.#logs.standsAlone();
    this.#states = new StateChecker({ explains: this.#explains });
  }

  /** Checks that replicas at the same applied index hold the same records in their active generation. */
  #compareState(machine: Machine, partition: number): void {
    const { generation, generations } = this.#hashOf(machine, partition);
    const stored = generations[generation as 0 | 1];
    if (stored.header === null) return;
    const { applied, positions, modulus, origin } = stored.header;
    this.#ownLogs.add(origin);
    const { sum, records } = modulus === 0 ? stored : ownPart(stored, partition, modulus);
    // Include the modulus in the ID, because at the index of a split the partition exists both before and after
    // splitting.
    this.#judge(
      this.#states.holds({ partition: partition + 1_000 * modulus, applied, node: machine.label, sum, records }),
    );
    if (this.#plan.others.length > 0)
      this.#judge(this.#regionLogs.positions({ node: folderOf(machine), partition, generation }, positions));
  }

  #regionLog(place: LogPlace, key: string, value: Uint8Array): void {
    const [, origin, first] = key.split('/');
    const reader = new ByteReader(value);
    const hashes: number[] = [];
    for (let left = reader.count(); left > 0; left--) hashes.push(crc32(reader.bytes()));
    this.#judge(
      this.#regionLogs.stored(place, {
        origin: Number.parseInt(origin ?? '', 16),
        first: Number.parseInt(first ?? '', 16),
        hashes,
      }),
    );
  }

  #hashOf(machine: Machine, partition: number): StateHash {
    const name = `${machine.name}/${partition}`;
    let state = this.#hashes.get(name);
    if (state === undefined) {
      state = { generation: 0, generations: [emptyGeneration(), emptyGeneration()] };
      this.#hashes.set(name, state);
    }
    return state;
  }

  #entry(machine: Machine, key: string, value: Uint8Array | null): void {
    if (value === null) return;
    const { body, index, term, kind, data } = entryIn(value);
    const partition = partitionOf(key);
    const place = `${partition}/${index}`;
    if (!this.#writtenAt.has(place)) this.#writtenAt.set(place, this.#position());
    this.#entryData.set(`${machine.name}/${place}`, data);
    this.#noteClamp({ partition, index }, kind, data);
    if (kind === 0 && data.length > 0) this.onBatch(partition, data);
    this.#judge(this.#logs.entry({ partition, index, term, hash: crc32(body), node: machine.label }));
  }

  /** Observes pending writes, to count the retries that a second node accepted. */
  #pending(key: string, value: Uint8Array): void {
    const reader = new ByteReader(value);
    while (reader.remaining > 0) {
      reader.text();
      reader.u8();
      // Skip the author and the message.
      if (reader.skipU8(1)) for (let left = 2; left > 0; left--) if (reader.bool()) reader.text();
      // Sequence numbers are per client and partition.
      const name = `${key.slice(2, 6)}:${reader.text()}:${reader.varint()}`;
      reader.varint();
      reader.text();
      const dot = dotToText(decodeOperation(reader).dot);
      if (reader.u8() > 0) decodeStamp(reader);
      const first = this.#copies.get(name);
      if (first === undefined) this.#copies.set(name, dot);
      else if (first !== dot) this.#sometimes.saw('two copies of a retried write');
    }
  }

  /** Records the timestamp limit that the leader wrote into an entry. */
  #noteClamp(place: { partition: number; index: number }, kind: number, data: Uint8Array): void {
    if (kind === 1 && decodeConfigState(new ByteReader(data)).votersOutgoing.length > 0)
      this.#sometimes.saw('joint configuration');
    if (kind !== 0) return;
    const batch = new ByteReader(data);
    if (batch.remaining === 0) return;
    batch.u8();
    batch.u48();
    this.#clamps.limited({ ...place, limitMs: batch.u48() });
  }

  #feed(machine: Machine, { partition, index, value }: { partition: number; index: number; value: Uint8Array }): void {
    const changes = this.#plan.options.includes('divergence') ? this.#withoutRepairs(value, index) : null;
    if (changes?.length === 0) return;
    const hash = changes === null ? crc32(value) : hashText(JSON.stringify(changes));
    const applied = this.#logs.applied({ partition, index, hash, node: machine.label });
    if (applied === 'known') return;
    if (applied !== 'first') return this.#judge(applied);
    if (!this.#fed.has(partition)) this.#inheritClamps(partition);
    const limitMs = this.#clamps.limitAt(partition, index);
    const entry = (): Uint8Array =>
      assertPresent(this.#entryData.get(`${machine.name}/${partition}/${index}`), 'an entry was written', { index });
    for (const stored of changes ?? decodeChanges(value)) {
      const { key, stamp, typed, value: bytes } = resolveChange(stored, entry);
      const version = stampToText(stamp);
      const { wallMs } = stamp;
      const tooFar = this.#clamps.committed({ partition, index, key, wallMs, version, limitMs });
      // Timestamps from other regions may be ahead, and they advance this region's timestamps even if their writes
      // change nothing.
      if (this.#plan.others.length === 0) this.#judge(tooFar);
      this.committed.push({
        partition,
        index,
        key,
        value: bytes === null ? null : utf8Decode(bytes),
        isDeleted: bytes === null && !typed,
        version,
        home: stamp.replica === 0 ? -1 : homeOf(stamp.replica),
        typed,
        afterAt: this.#writtenAt.get(`${partition}/${index}`) ?? 0,
        beforeAt: this.#position(),
      });
    }
  }

  /**
   * Anti-entropy can merge the right bytes into the replica in which `--divergence` has planted wrong ones. That replica then tells its
   * watchers the same version again, while the entry changes nothing on the others.
   */
  #withoutRepairs(feed: Uint8Array, index: number): ReturnType<typeof decodeChanges> {
    return decodeChanges(feed).filter(
      ({ key, stamp }) =>
        !key.startsWith(divergingPrefix) ||
        !this.committed.some((one) => one.key === key && one.version === stampToText(stamp) && one.index < index),
    );
  }

  #inheritClamps(partition: number): void {
    this.#fed.add(partition);
    for (let modulus = this.#plan.partitionCount; modulus <= partition; modulus *= 2)
      this.#clamps.split(partition, partition % modulus);
  }

  #judge(violation: RunViolation | null): void {
    // A fork breaks the premise of these invariants, which is that disks keep what they have stored.
    if (violation !== null && !this.#alarms.isForked) this.violations.push(violation);
  }
}

/** Keys of applied state are `s/PPPP/G/`, then a letter: see replica's `keys.ts`. */
const letterAt = 9;

/**
 * Decodes a Raft log record. `body` omits the leading hash chain, which differs between logs that start at different
 * indices.
 */
function entryIn(record: Uint8Array): {
  body: Uint8Array;
  index: number;
  term: number;
  kind: number;
  data: Uint8Array;
} {
  const body = record.subarray(4);
  const reader = new ByteReader(body);
  return { body, index: reader.varint(), term: reader.varint(), kind: reader.u8(), data: reader.bytes() };
}

function partitionOf(key: string): number {
  return Number.parseInt(key.slice(2, 6), 16);
}

/** Identifies a node's data directory, which stays the same across restarts. */
function folderOf({ name, incarnation }: Machine): string {
  return `${name}#${incarnation}`;
}

function emptyGeneration(): GenerationHash {
  return { records: new Map(), sum: 0, header: null };
}

/**
 * Returns only the records that the partition still owns. After a split, each node deletes the moved records at its own
 * pace, and stores a marker until it has finished.
 */
function ownPart({ records }: GenerationHash, partition: number, modulus: number): GenerationHash {
  const own = emptyGeneration();
  for (const [name, hash] of records) {
    const key = /^(?:k|[qEX]\/[^/]+)\/(.*)$/s.exec(name)?.[1];
    if (key === undefined ? name !== 'm' : placementHashOf(key) % modulus === partition) put(own, name, hash);
  }
  return own;
}

function put(state: GenerationHash, key: string, hash: number): void {
  state.sum = (state.sum + hash - (state.records.get(key) ?? 0)) | 0;
  if (hash === 0) state.records.delete(key);
  else state.records.set(key, hash);
}
