import type { ReplicaId } from '@skerry/base';
import { isExpired, partOf, valueType, type Dot, type Value } from '@skerry/crdt';
import { hex } from '../../store/keys.ts';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, encoded, list, map, optional, record, replica, type Field } from '../encoding/record.ts';
import {
  ballotLayout,
  callsLayout,
  compareBallots,
  compareRanks,
  horizonLayout,
  proposalLayout,
  type Ballot,
  type Era,
  type EvaluatedCall,
  type GlobalMessage,
  type Horizon,
  type Proposal,
} from './messages.ts';
import { Outcomes } from './outcomes.ts';
import { OpenRequests } from './open-requests.ts';

/** A region's Paxos state for one era. Records merge by the maximum of each field. */
interface Acceptor {
  readonly promised: Ballot | null;
  readonly proposal: Proposal | null;
}

interface EraRecord extends Acceptor {
  /** Any key may reflect the calls up to this sequence number, whose tombstones were collected here or elsewhere. */
  readonly untraced: number;
  /**
   * A higher proposal that waits for the commits before it. Until they arrive, `proposal` may be the last copy of a decided batch,
   * whose commits only lost regions have.
   */
  readonly deferred: Proposal | null;
}

/** What a message or another region adds to a record. `calls` belong to `proposal`. */
type RecordChange = Partial<Omit<EraRecord, 'deferred'>> & { readonly calls?: readonly EvaluatedCall[] };

/** What an exchange sends and reports. */
export interface Mark extends Acceptor {
  readonly era: Era;
  /** The region has applied the commits of all sequence numbers up to this one. */
  readonly prefix: number;
}

/** What anti-entropy adopts together with the causal context. A deferred proposal is a second record of its era. */
export interface GlobalSummary {
  readonly records: readonly (Acceptor & { readonly era: Era; readonly calls: readonly EvaluatedCall[] })[];
  readonly horizon: Horizon;
}

/** For each era that a state knows, its `untraced`. */
export type Untraced = Map<Era, number>;

const acceptorFields = { promised: optional(ballotLayout), proposal: optional(proposalLayout) };
const recordsLayout = map(
  replica,
  record<EraRecord>({ ...acceptorFields, untraced: count, deferred: optional(proposalLayout) }),
);
export const markLayout: Field<Mark> = record<Mark>({ era: replica, ...acceptorFields, prefix: count });
export const untracedLayout: Field<Untraced> = map(replica, count);
export const summaryLayout: Field<GlobalSummary> = record<GlobalSummary>({
  records: list(record<GlobalSummary['records'][number]>({ era: replica, ...acceptorFields, calls: callsLayout })),
  horizon: horizonLayout,
});

const noRecord: EraRecord = { promised: null, proposal: null, untraced: 0, deferred: null };
const noMessages: readonly GlobalMessage[] = [];

export function coversMark(mark: Mark, wanted: Mark): boolean {
  return (
    mark.era === wanted.era &&
    mark.prefix >= wanted.prefix &&
    compareBallots(mark.promised, wanted.promised) >= 0 &&
    compareRanks(mark.proposal, wanted.proposal) >= 0
  );
}

/** The mark's proposal, unless the region has applied all of its commits. */
export function openProposalOf({ proposal, prefix }: Mark): Proposal | null {
  return proposal !== null && proposal.last > prefix ? proposal : null;
}

/** True for a value that only a decided deletion may remove. */
export function isExpiredGlobalWrite(global: GlobalState, value: Value | null, timeMs: number): boolean {
  return isExpired(value, timeMs) && valueType(value) === 'register' && global.writerOf(value) !== null;
}

/**
 * A partition's replicated state of global calls (docs/internals/global-calls.md): the record of each era (`Ge/`), the calls of its
 * open and its deferred proposal (`Gp/ERA`, `Gq/ERA`), the outcomes and the open requests.
 */
export class GlobalState {
  readonly outcomes: Outcomes;
  readonly open: OpenRequests;
  readonly #parts: MachineParts;
  readonly #records: Map<Era, EraRecord>;
  /** The messages that the current batch has applied. */
  #applied: GlobalMessage[] = [];

  constructor(parts: MachineParts) {
    this.#parts = parts;
    this.outcomes = new Outcomes(parts);
    this.open = new OpenRequests(parts);
    this.#records = decoded(recordsLayout, parts.store.get(parts.keys.range('Ge').from)) ?? new Map();
  }

  /** False in a partition that has never known of a global write. */
  get isUsed(): boolean {
    return this.#records.size > 0 || this.outcomes.bytes > 0 || !this.open.isEmpty;
  }

  markOf(era: Era): Mark {
    const { promised, proposal } = this.#recordOf(era);
    return { era, promised, proposal, prefix: this.#parts.header.context.prefixEndOf(era) };
  }

  /** The calls of the era's open proposal. */
  callsOf(era: Era): readonly EvaluatedCall[] {
    return this.#storedCalls('Gp', era);
  }

  /** Returns a test that holds once the calls of this key in the open proposal are committed or abandoned. */
  proposalEndOf(era: Era, key: string): () => boolean {
    const open = openProposalOf(this.markOf(era));
    const at = open === null ? -1 : this.callsOf(era).findLastIndex((call) => call.key === key && call.op !== null);
    return () => {
      const mark = this.markOf(era);
      return open === null || at < 0 || mark.prefix >= open.first + at || openProposalOf(mark) === null;
    };
  }

  isEra(writer: ReplicaId): boolean {
    return this.#records.has(writer);
  }

  /** The dot of the global call that wrote or deleted the value, or null if none did. */
  writerOf(value: Value | null): Dot | null {
    const register = this.#records.size === 0 ? null : partOf(value, 'register');
    return register !== null && this.#records.has(register.dot.replica) ? register.dot : null;
  }

  /** The last sequence number of the era that a key with this stored value may reflect. */
  lastReflectedIn(value: Value | null, era: Era): number {
    const dot = this.writerOf(value);
    // A write that arrives after its collected successor leaves a tombstone with its own, lower dot.
    return Math.max(dot?.replica === era ? dot.sequence : 0, this.#recordOf(era).untraced);
  }

  /** Applies a message of any region's log. For a commit, call it before the write, and {@link onPrefixAdvanced} afterwards. */
  apply(message: GlobalMessage): void {
    this.#applied.push(message);
    switch (message.kind) {
      case 'promise':
        return this.#merge(message.era, { promised: message.ballot });
      case 'proposal':
        return this.#merge(message.era, { promised: message.proposal.ballot, ...message });
      case 'commit': {
        const { key, dot, outcome } = message;
        const { header, owns } = this.#parts;
        this.#merge(dot.replica, {});
        if (outcome !== null && owns(key) && !header.context.has(dot)) this.outcomes.add({ ...outcome, key, dot });
        if (outcome !== null) this.open.close(key, outcome.name);
        return;
      }
      case 'horizon':
        return this.outcomes.raiseHorizon(message.horizon);
      case 'requests':
        return;
    }
  }

  /** Accepts a deferred proposal that no longer leaves a gap, and deletes the calls of one that is no longer open. */
  onPrefixAdvanced(era: Era): void {
    const { store } = this.#parts;
    const known = this.#recordOf(era);
    const { deferred } = known;
    if (deferred !== null && !this.#leavesGap(era, deferred, known)) {
      const calls = this.#storedCalls('Gq', era);
      store.deferDelete(this.#callsKey('Gq', era));
      this.#put(era, { ...known, deferred: null });
      this.#merge(era, { proposal: deferred, calls });
    }
    // They would otherwise keep a value beyond its purge.
    const key = this.#callsKey('Gp', era);
    if (openProposalOf(this.markOf(era)) === null && store.get(key) !== undefined) store.deferDelete(key);
  }

  takeApplied(): readonly GlobalMessage[] {
    return this.#applied.length === 0 ? noMessages : this.#applied.splice(0);
  }

  onCollected(tombstone: Value): void {
    const dot = this.writerOf(tombstone);
    if (dot !== null) this.#merge(dot.replica, { untraced: dot.sequence });
  }

  untraced(): Untraced {
    return new Map(Array.from(this.#records, ([era, { untraced }]) => [era, untraced]));
  }

  /** Call it before values are merged from a state with these numbers. */
  mergeUntraced(all: Untraced): void {
    for (const [era, untraced] of all) this.#merge(era, { untraced });
  }

  summary(): GlobalSummary {
    const records = [...this.#records].flatMap(([era, { promised, proposal, deferred }]) => [
      { era, promised, proposal, calls: this.callsOf(era) },
      ...(deferred === null ? [] : [{ era, promised, proposal: deferred, calls: this.#storedCalls('Gq', era) }]),
    ]);
    return { records, horizon: this.outcomes.horizon };
  }

  /** Call it after the other region's causal context was merged. Any of its dots may be a delete that left no trace here. */
  adopt({ records, horizon }: GlobalSummary): void {
    for (const one of records) {
      this.#merge(one.era, { ...one, untraced: this.#parts.header.context.lastOf(one.era) });
      this.onPrefixAdvanced(one.era);
    }
    this.outcomes.raiseHorizon(horizon);
    for (const { key, id } of this.open.all()) if (this.isCommitted(key, id.name)) this.open.close(key, id.name);
  }

  /** True if the write has an outcome, and the state reflects it. Anti-entropy brings an outcome before its write. */
  isCommitted(key: string, name: string): boolean {
    const outcome = this.outcomes.find(key, name);
    return outcome !== null && this.#parts.header.context.has(outcome.dot);
  }

  #recordOf(era: Era): EraRecord {
    return this.#records.get(era) ?? noRecord;
  }

  /** True for a proposal above the record's that must wait for earlier commits. */
  #leavesGap(era: Era, proposal: Proposal, known: EraRecord): boolean {
    return compareRanks(proposal, known.proposal) > 0 && proposal.first > this.markOf(era).prefix + 1;
  }

  #merge(era: Era, { promised = null, proposal = null, untraced = 0, calls = [] }: RecordChange): void {
    const known = this.#recordOf(era);
    const isPromised = compareBallots(promised, known.promised) > 0;
    const field = proposal !== null && this.#leavesGap(era, proposal, known) ? 'deferred' : 'proposal';
    const isProposed = compareRanks(proposal, known[field]) > 0;
    if (known !== noRecord && !isPromised && !isProposed && untraced <= known.untraced) return;
    this.#put(era, {
      ...known,
      ...(isPromised && { promised }),
      ...(isProposed && { [field]: proposal }),
      untraced: Math.max(untraced, known.untraced),
    });
    if (!isProposed) return;
    this.#parts.store.defer(
      this.#callsKey(field === 'proposal' ? 'Gp' : 'Gq', era),
      encoded(callsLayout, calls, 1_024),
    );
    this.onPrefixAdvanced(era);
  }

  #put(era: Era, next: EraRecord): void {
    const { store, keys } = this.#parts;
    store.defer(keys.range('Ge').from, encoded(recordsLayout, this.#records.set(era, next)));
  }

  #storedCalls(kind: 'Gp' | 'Gq', era: Era): readonly EvaluatedCall[] {
    return decoded(callsLayout, this.#parts.store.get(this.#callsKey(kind, era))) ?? [];
  }

  #callsKey(kind: 'Gp' | 'Gq', era: Era): string {
    return this.#parts.keys.range(kind).from + hex(era, 12);
  }
}
