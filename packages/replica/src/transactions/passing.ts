import type { NodeId, PartitionId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import type { Asking } from '../turn/asking.ts';
import { commandBytes, type Command } from '../state/command.ts';
import { idAt, participantsOf } from '../state/transactions/spanning-txn.ts';
import type { AppliedBatch } from '../state/state-machine.ts';

/** Where the partitions are that are not here. */
export interface Whereabouts {
  isAway(partition: PartitionId): boolean;
  /** As far as is known here. */
  leaderOf(partition: PartitionId): NodeId | null;
  /** Reads a key of such a partition consistently. Whoever reads here afterwards sees no less. */
  look(key: string, asking: Asking): void;
}

/** What the leader of one partition has said of its transactions. */
interface Said {
  /** By what it was about: when. */
  atMs: Map<string, number>;
  /** The changes that it has seen, see `Spanning`. */
  changes: number;
  /** When to say something again. */
  dueMs: number;
}

/**
 * Transactions over several partitions have no coordinator. Whoever leads a partition that holds something for one passes it on to the
 * next, and says so again until it has ended there. What has to be said stands in the state, so the next leader goes on where this one
 * was; and whoever hears it twice does nothing the second time.
 */
export class Passing {
  readonly #partitions: readonly PartitionCore[];
  readonly #places: Whereabouts;
  readonly #said: Said[] = [];
  /** Partitions led by this node that were told something. */
  #told: Set<PartitionCore> = new Set();

  constructor(partitions: readonly PartitionCore[], places: Whereabouts) {
    this.#partitions = partitions;
    this.#places = places;
  }

  /**
   * Hands a command to the leader of that partition. Without a connection to a leader it goes to all connected peers, of which those
   * that follow one relay it (see `Proposals.receive`). False: it was not sent. It may be lost all the same.
   */
  send(to: PartitionId, command: Command): boolean {
    const partition = this.#partitions[to];
    if (partition === undefined) return false;
    const { isLeader, proposals, turn } = partition;
    const bytes = commandBytes(command);
    if (isLeader) {
      this.#told.add(partition);
      return proposals.add(bytes, null);
    }
    const leader = this.#connectedLeader(to);
    for (const peer of leader === null ? turn.connected : [leader])
      turn.send(peer, { kind: 'forward', partition: to, number: 0, commands: [bytes] });
    return leader !== null || turn.connected.size > 0;
  }

  /** False: what is sent to that partition now would hardly get into its log. */
  canReach(to: PartitionId): boolean {
    const partition = this.#partitions[to];
    if (partition === undefined) return false;
    return this.#places.isAway(to) ? this.#connectedLeader(to) !== null : partition.canPropose;
  }

  /** The leader, if it is this node or connected to it. */
  #connectedLeader(id: PartitionId): NodeId | null {
    const partition = this.#partitions[id];
    if (partition === undefined) return null;
    const leader = this.#places.isAway(id) ? this.#places.leaderOf(id) : partition.leader;
    return partition.isLeader || (leader !== null && partition.turn.connected.has(leader)) ? leader : null;
  }

  /** What this partition knows to have ended, its home may forget. */
  applied({ id, isLeader }: PartitionCore, { ended }: AppliedBatch): void {
    if (ended.length === 0 || !isLeader) return;
    for (const name of ended) this.send(name.home, { kind: 'txnEnded', id: idAt(name, id), name, partition: id });
  }

  /** Says what is to be said. Answers the partitions that have something new to propose because of that. */
  flush(): Iterable<PartitionCore> {
    const { schedule } = (this.#partitions[0] as PartitionCore).turn;
    for (const id of schedule.active) if (schedule.isAwake(id)) this.#pass(this.#partitions[id] as PartitionCore);
    const told = this.#told;
    if (told.size > 0) this.#told = new Set();
    return told;
  }

  #pass(partition: PartitionCore): void {
    const said = (this.#said[partition.id] ??= { atMs: new Map(), changes: -1, dueMs: 0 });
    const { spanning } = partition.state;
    if (!partition.isLeader || (spanning.prepared.size === 0 && spanning.decisions.size === 0)) {
      said.changes = -1;
      if (said.atMs.size > 0) said.atMs = new Map();
      return;
    }
    const { now, options } = partition.turn;
    if (said.changes === spanning.changes && now.monoMs < said.dueMs) return;
    const before = said.atMs;
    const againMs = options.timing.forwardRetryMs;
    const atMs: Said['atMs'] = new Map();
    const say = (topic: string, to: PartitionId, run: (isAgain: boolean) => boolean): void => {
      // What was relayed during an election is lost, so it is due again as soon as there is a leader.
      const what = this.#connectedLeader(to) === null ? `${topic} relayed` : topic;
      const last = before.get(what);
      const isDue = last === undefined || now.monoMs - last >= againMs;
      if (!isDue || run(last !== undefined)) atMs.set(what, isDue ? now.monoMs : last);
    };
    for (const [text, { preparation }] of spanning.prepared) {
      const { txn, votes } = preparation;
      const participants = participantsOf(txn);
      const next = participants.find((one) => votes.every((vote) => vote.partition !== one));
      say(`prepared ${text}`, next ?? txn.home, (isAgain) => {
        // That takes long. Perhaps it was given up, and some participant does not take it any more.
        if (isAgain && txn.plan === 0) this.send(txn.home, { kind: 'txnAsk', id: txn.id, holders: participants });
        else if (isAgain) this.send(txn.home, { kind: 'txnAskOf', name: txn, holders: participants });
        if (next === undefined) return this.send(txn.home, { kind: 'txnDecide', id: txn.id, txn, votes });
        return this.send(next, { kind: 'txnPrepare', id: idAt(txn, next), txn, votes });
      });
    }
    for (const [text, { name, end, left, whole }] of spanning.decisions)
      for (const to of left)
        say(`decided ${text} ${to}`, to, () => {
          const ended = { id: idAt(name, to), name, end };
          return this.send(
            to,
            whole === undefined ? { kind: 'txnEnd', ...ended } : { kind: 'txnEndWhole', ...ended, whole },
          );
        });
    said.atMs = atMs;
    said.changes = spanning.changes;
    said.dueMs = now.monoMs + Math.min(againMs, 50);
  }
}
