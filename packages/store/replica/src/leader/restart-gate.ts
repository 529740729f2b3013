import type { ReplicaContext } from '../group/replica-context.ts';
import { randomWriter } from '../node/records/restored.ts';
import type { Command } from '../state/command.ts';
import { originOf } from '../state/regions/region-log.ts';
import { isAtLeast } from '../state/upgrades/cluster-version.ts';

type GateState =
  | { readonly kind: 'open' }
  /** The leader has yet to apply the entries of earlier terms, which show whether the partition needs the command. */
  | { readonly kind: 'due'; readonly isCopy: boolean }
  | { readonly kind: 'proposed'; readonly index: number };

/**
 * Makes a leader that may lack committed entries record a restart before any other command (`state/regions/restarts.ts`). That is
 * the case if one of the nodes that elected it may have started from an older disk.
 */
export class RestartGate {
  readonly #replica: ReplicaContext;
  readonly #append: (command: Command) => boolean;
  #state: GateState = { kind: 'open' };

  constructor(replica: ReplicaContext, append: (command: Command) => boolean) {
    this.#replica = replica;
    this.#append = append;
  }

  get hasWork(): boolean {
    return this.#state.kind !== 'open';
  }

  onElected(): void {
    const { id, raft, regionState } = this.#replica;
    const { doubts } = regionState;
    const doubted = raft.electors.filter((node) => doubts.isInDoubt(node, id));
    if (doubted.length > 0) this.#state = { kind: 'due', isCopy: doubted.some((node) => doubts.hasCopy(node)) };
    doubts.set(id, doubted.length > 0);
  }

  onResigned(): void {
    this.#state = { kind: 'open' };
  }

  /** Returns false while no other command may enter the log. */
  pass(): boolean {
    const gate = this.#state;
    if (gate.kind === 'open') return true;
    const { id, state, currentTerm, raft, regionState, nodeContext } = this.#replica;
    if (gate.kind === 'due') {
      if (state.header.term < currentTerm) return false;
      // A snapshot of a virtual machine can repeat its random numbers, but not the time.
      const seed = `${randomWriter(nodeContext.options.random)}/${nodeContext.now.wallMs}`;
      const restart = originOf(state.regions.own, id, seed);
      if (this.#isNeeded && !this.#append({ kind: 'restarted', restart, isCopy: gate.isCopy })) return false;
      this.#state = { kind: 'proposed', index: this.#isNeeded ? raft.lastPosition.index : 0 };
      return this.pass();
    }
    if (state.applied < gate.index) return true;
    this.#state = { kind: 'open' };
    regionState.doubts.set(id, false);
    return true;
  }

  /** A log that the operator has marked as restored ends anyway. */
  get #isNeeded(): boolean {
    const { state, regionState, proposals } = this.#replica;
    if (!isAtLeast(state.header.clusterVersion, 9) || proposals.isLogRestored) return false;
    return state.header.regions.size + regionState.otherRegions({ withEvicted: true }).length > 0;
  }
}
