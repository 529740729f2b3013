import type { PartitionId } from '@skerry/base';
import type { CommandId } from '../state/command.ts';
import { abroadFeature, spanningFeature } from '../state/features.ts';
import type { Heard } from '../regions/heard.ts';
import type { OfflineCore } from '../offline/core.ts';
import {
  idAt,
  participantsOf,
  partOf,
  textOfName,
  touchOfTxn,
  type SpanningTxn,
} from '../state/transactions/spanning-txn.ts';
import { tell, type Asker, type WriteEnd } from '../writes/waiting-writes.ts';
import type { Writes } from '../writes/writes.ts';
import type { Passing, Whereabouts } from './passing.ts';

/** One partition as a transaction needs it. */
export interface Participant extends OfflineCore {
  readonly writes: Writes;
  readonly links: { readonly heard: Heard };
}

interface Submission {
  readonly retry: boolean;
  readonly timeoutMs: number | null;
  readonly asker: Asker;
  /** The asker sees to it himself that the result is shown here. */
  readonly tellsAtOnce: boolean;
}

interface Call {
  readonly txn: SpanningTxn;
  readonly asker: Asker;
  /** Asks the log of its home. */
  readonly ofHome: Asker;
  readonly home: Participant;
  /** null: blocking. */
  readonly deadlineMs: number | null;
  /** Partitions in which writes without a quorum that this node holds are promoted first. */
  readonly gated: Set<PartitionId>;
  /** Some log may have it. */
  begun: boolean;
  /** When the first participant was told last. */
  toldMs: number;
}

/** A result that is told as soon as this node shows what it says. */
interface Late {
  readonly call: Call;
  readonly end: Extract<WriteEnd, { kind: 'txn' }>;
  /** Partitions elsewhere of which this node asked, or has heard, how far they have got. */
  readonly looked: Map<PartitionId, 'asked' | 'heard'>;
}

/** Other regions will show what it writes, once they have all of it. */
export function isAbroad(txn: SpanningTxn, partitions: readonly Participant[]): boolean {
  // Those of the configuration may not have got into every partition yet.
  const isAlone = ({ state, turn }: Participant): boolean =>
    state.header.regions.size === 0 && turn.options.regions.every(({ region }) => region === turn.options.region);
  if (partitions.every(isAlone)) return false;
  return participantsOf(txn).filter((id) => touchOfTxn(partOf(txn, id)).writes.length > 0).length > 1;
}

/**
 * Transactions over several partitions that clients wait for at this node, which has their home. It tells the first participant; the
 * others hear of it from each other. The result comes with the log of its home, and is told once this node shows all of it: like any
 * other write, it is answered when its node has applied it.
 */
export class SpanningCalls {
  readonly #partitions: readonly Participant[];
  readonly #passing: Passing;
  readonly #places: Whereabouts;
  #calls: Call[] = [];
  #late: Late[] = [];
  /** When a home was told last what other regions need. */
  readonly #agreedMs: Map<PartitionId, number> = new Map();

  constructor(partitions: readonly Participant[], passing: Passing, places: Whereabouts) {
    this.#partitions = partitions;
    this.#passing = passing;
    this.#places = places;
  }

  submit(txn: SpanningTxn, { retry, timeoutMs, asker, tellsAtOnce }: Submission): void {
    const home = this.#partitions[txn.home] as Participant;
    const { turn } = home;
    const deadlineMs = timeoutMs === null ? null : turn.now.monoMs + timeoutMs;
    const call: Call = {
      txn,
      asker,
      ofHome: { open: true, tell: (end) => (tellsAtOnce ? tell(asker, end) : this.#ended(call, end)) },
      home,
      deadlineMs,
      gated: new Set(participantsOf(txn)),
      begun: false,
      toldMs: Number.NEGATIVE_INFINITY,
    };
    this.#calls.push(call);
    // Another node may have put it in a log.
    if (retry) this.#begin(call);
    for (const id of [...call.gated]) {
      const { pending, gates } = this.#partitions[id] as Participant;
      const { writes, reads } = touchOfTxn(partOf(txn, id));
      gates.wait(
        [...writes, ...reads].flatMap((key) => pending.ofKey(key)),
        () => call.gated.delete(id),
        () => asker.open,
      );
    }
    if (deadlineMs === null) return;
    turn.at(deadlineMs, () => {
      if (!call.begun) tell(asker, { kind: 'timedOut' });
    });
  }

  /** Begins those that can, and repeats what may be lost. */
  flush(): void {
    if (this.#calls.length === 0) return;
    this.#calls = this.#calls.filter(({ asker, ofHome }) => {
      if (!asker.open) ofHome.open = false;
      return ofHome.open;
    });
    for (const call of this.#calls) {
      const { now, options } = call.home.turn;
      if (now.monoMs - call.toldMs < options.timing.forwardRetryMs || this.#isGated(call)) continue;
      if (!participantsOf(call.txn).every((id) => this.#passing.canReach(id)) || !this.#isAgreed(call)) continue;
      if (!call.begun) this.#begin(call);
      // A result that is known already was the answer.
      if (!call.ofHome.open) continue;
      call.toldMs = now.monoMs;
      const [first] = participantsOf(call.txn);
      if (first !== undefined)
        this.#passing.send(first, { kind: 'txnPrepare', id: idAt(call.txn, first), txn: call.txn, votes: [] });
    }
  }

  /** Its home has to know what other regions need before it decides; once it does, it does for ever. */
  #isAgreed({ txn, home }: Call): boolean {
    if (home.state.header.features.has(abroadFeature) || !isAbroad(txn, this.#partitions)) return true;
    const { now, options } = home.turn;
    const toldMs = this.#agreedMs.get(txn.home) ?? Number.NEGATIVE_INFINITY;
    if (now.monoMs - toldMs < options.timing.forwardRetryMs) return false;
    this.#agreedMs.set(txn.home, now.monoMs);
    for (const id of new Set([0 as PartitionId, txn.home])) this.#passing.send(id, { kind: 'txnAbroad' });
    return false;
  }

  /** After the partitions have done their work of a turn: tells results that are shown here now. */
  tellLate(): void {
    if (this.#late.length === 0) return;
    this.#late = this.#late.filter((late) => {
      const { asker } = late.call;
      if (asker.open && this.#isShown(late)) tell(asker, late.end);
      return asker.open;
    });
  }

  #ended(call: Call, end: WriteEnd): void {
    const { asker, home, deadlineMs } = call;
    if (end.kind !== 'txn') return tell(asker, end);
    const late: Late = { call, end, looked: new Map() };
    if (this.#isShown(late)) return tell(asker, end);
    this.#late.push(late);
    const { turn } = home;
    if (deadlineMs !== null)
      turn.at(deadlineMs + turn.options.timing.fenceGraceMs, () => tell(asker, { kind: 'undecided' }));
  }

  /** All partitions have written their part, or had their keys read, as far as whoever asks here is shown. */
  #isShown(late: Late): boolean {
    const { txn } = late.call;
    const branch = late.end.succeeded ? 'then' : 'otherwise';
    const others = participantsOf(txn).filter((id) => id !== txn.home);
    // Those that are elsewhere are all asked at once.
    const isAllHeard = others.filter((id) => this.#places.isAway(id) && !this.#isHeard(late, id)).length === 0;
    return others.every((id) => {
      if (this.#places.isAway(id)) return isAllHeard;
      const { sessions, spanning } = (this.#partitions[id] as Participant).state;
      const { client, sequence } = idAt(txn, id);
      if (sessions.find(client)?.done.has(sequence) === true) return true;
      return spanning.prepared.has(textOfName(txn)) && partOf(txn, id)[branch].every(({ kind }) => kind === 'get');
    });
  }

  #isHeard({ call, end, looked }: Late, id: PartitionId): boolean {
    if (!looked.has(id)) {
      looked.set(id, 'asked');
      const { compares, then, otherwise } = partOf(call.txn, id);
      const written = (end.succeeded ? then : otherwise).find(({ kind }) => kind !== 'get');
      const { key } = written ?? ([...compares, ...then, ...otherwise][0] as { key: string });
      this.#places.look(key, {
        isOpen: () => call.asker.open,
        answer: (answer) => {
          if (answer.kind === 'error' && answer.code === 'OVERLOADED') looked.delete(id);
          else looked.set(id, 'heard');
        },
      });
    }
    return looked.get(id) === 'heard';
  }

  /** What this node held of a partition that went away is handed on, and nobody here hears of its promotion. */
  #isGated({ gated }: Call): boolean {
    for (const id of gated) if (!this.#places.isAway(id)) return true;
    return false;
  }

  /** From now on, only the log of its home can tell what becomes of it. */
  #begin(call: Call): void {
    const { txn, ofHome, home, deadlineMs } = call;
    call.begun = true;
    if (this.#partitions[0]?.state.header.features.has(spanningFeature) === false)
      this.#passing.send(0 as PartitionId, { kind: 'txnInUse' });
    const { monoMs } = home.turn.now;
    const id: CommandId = txn.id;
    home.writes.submit({
      command: { kind: 'txnAsk', id, holders: [] },
      keys: [],
      retry: true,
      timeoutMs: deadlineMs === null ? null : Math.max(0, deadlineMs - monoMs),
      asker: ofHome,
    });
  }
}
