import type { Replica } from '../replica.ts';
import { messageCommand } from '../state/global/commands.ts';
import type { OpenRequest } from '../state/global/open-requests.ts';
import type { VotingRegions } from '../regions/voters/voting-regions.ts';
import { Task, type Steps } from './task.ts';

/** A node repeats the request of a waiting caller sooner than this, unless its link is slow. */
const orphanedMs = 10_000;
/** The requests are repeated in small steps, because a cut can leave thousands of them, each with a value. */
const countMax = 64;

/**
 * Ends the open requests whose callers have left, on a partition's leader. It repeats them, so that they get a decision. A fence would use
 * up an idempotency key, with which the caller may still retry.
 */
export class Orphans {
  readonly #replica: Replica;
  readonly #voters: VotingRegions;
  #closing: Task | null = null;

  constructor(replica: Replica, voters: VotingRegions) {
    this.#replica = replica;
    this.#voters = voters;
  }

  /** Call it about once a second, while a majority is heard. */
  review(isCurrent: () => boolean): void {
    const { state, proposals } = this.#replica;
    const { global } = state.values;
    const due = global.open.all().filter(({ loggedMs }) => proposals.clusterMs() - loggedMs >= orphanedMs);
    const ending: OpenRequest[] = [];
    for (const one of due.slice(0, countMax)) {
      const { key, id } = one;
      if (!state.owns(key) || global.isCommitted(key, id.name) || global.outcomes.mayBeForgotten(id)) ending.push(one);
      else proposals.proposeOwn(messageCommand({ kind: 'requests', requests: [global.open.requestOf(one)] }));
    }
    if (ending.length === 0 || this.#closing?.isRunning === true) return;
    this.#closing = new Task(this.#replica, this.#voters, isCurrent);
    this.#closing.start(this.#close(this.#closing, ending));
  }

  /** No holder evaluates a request from behind the horizon, but one may have proposed it before. */
  *#close(task: Task, requests: readonly OpenRequest[]): Steps {
    const { state, proposals } = this.#replica;
    const { era } = this.#voters.view.set;
    if (era === undefined) return this.#voters.requestEra();
    yield* task.exchange();
    for (const { key, id } of requests)
      if (state.values.global.proposalEndOf(era, key)())
        proposals.proposeOwn({ kind: 'closeRequest', key, name: id.name });
  }
}
