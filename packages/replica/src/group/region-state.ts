import type { RegionId } from '@skerry/base';
import type { StateHeader } from '../state/header.ts';
import type { HistoryFacts } from '../state/history/facts.ts';
import type { RegionRecord } from '../state/regions/region-record.ts';
import type { StateMachine } from '../state/state-machine.ts';
import type { Turn } from '../turn/turn.ts';
import type { ClusterTime } from './cluster-time.ts';

interface Hosted {
  readonly state: StateMachine;
  readonly clusterTime: ClusterTime;
}

/** The state of the whole region, as this node has applied it. Partition 0 records it, and the other partitions follow. */
export class RegionState {
  readonly #turn: Turn;
  readonly #partitions: readonly Hosted[];

  /** `partitions` is the node's own list, which changes as they are opened, split and replaced. */
  constructor(turn: Turn, partitions: readonly Hosted[]) {
    this.#turn = turn;
    this.#partitions = partitions;
  }

  /** The header of partition 0. */
  get header(): Readonly<StateHeader> {
    return (this.#partitions[0] as Hosted).state.header;
  }

  /** The other regions. */
  get regions(): ReadonlyMap<RegionId, RegionRecord> {
    return this.header.regions;
  }

  get history(): Readonly<Pick<HistoryFacts, 'generation' | 'isEnabled'>> {
    return this.header.history;
  }

  /** History is on, or the leaders of this new region are about to switch it on. */
  get wantsHistory(): boolean {
    const { generation, isEnabled } = this.history;
    return generation > 0 ? isEnabled : this.#turn.historyDefault.isWanted;
  }

  /** The furthest of the partitions' cluster times. */
  clusterMs(): number {
    const { monoMs } = this.#turn.now;
    return Math.max(0, ...this.#partitions.map(({ clusterTime }) => clusterTime.at(monoMs)));
  }
}
