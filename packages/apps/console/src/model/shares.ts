import type { RegionView } from '@skerry/diagnosis';

/** A node's role in a partition. A learner receives the data and does not vote yet. */
export type Part = 'leads' | 'follows' | 'learns' | 'none';

/** The replicas that one node hosts. */
export interface Share {
  readonly node: string;
  /** The node's role in each partition, in partition order. */
  readonly parts: readonly Part[];
  readonly held: number;
  readonly led: number;
}

export function sharesOf({ nodes, partitions }: RegionView): Share[] {
  return nodes.map(({ name }) => {
    const parts = partitions.map(({ leader, voters, learners }): Part => {
      if (leader === name) return 'leads';
      if (voters.includes(name)) return 'follows';
      return learners.includes(name) ? 'learns' : 'none';
    });
    const led = parts.filter((part) => part === 'leads').length;
    return { node: name, parts, led, held: led + parts.filter((part) => part === 'follows').length };
  });
}
