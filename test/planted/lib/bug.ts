/** The test harness that should detect a mutation. */
export type Bench =
  /** Worlds of the simulator, from seed 1 on, until one is judged broken. */
  | { readonly kind: 'simulator' }
  /** The same, and real clients make the calls in each of them. */
  | { readonly kind: 'clients' }
  /** The same, and clients move money between accounts in all partitions. */
  | { readonly kind: 'bank' }
  /** Simulation runs with partition placement. */
  | { readonly kind: 'placement' }
  /** The same, and partitions split. */
  | { readonly kind: 'splits' }
  /** Simulation runs in which regions evict each other, meet late, and are restored from backups. */
  | { readonly kind: 'returns' }
  /** Real clients wait for a majority of regions while the voters change. */
  | { readonly kind: 'voters' }
  /** Regions record history. */
  | { readonly kind: 'history' }
  /** Clients make the calls of the etcd and Consul front ends, and operators move lock regions. */
  | { readonly kind: 'frontEnds' }
  /** Controllers and instances run staged rollouts. */
  | { readonly kind: 'rollouts' }
  /** Instances follow transactions through failovers, restarts and restored clusters. */
  | { readonly kind: 'instances' }
  /** A cluster lives through months of bursts and idle periods. */
  | { readonly kind: 'age' }
  /** Up to eight regions, between which some links stay broken. */
  | { readonly kind: 'topologies' }
  /** Random networks of raft alone, from seed 0 on: faults that the whole system makes too seldom. */
  | { readonly kind: 'raft' }
  /** Unit tests. The paths in `files` are relative to the repository root. */
  | { readonly kind: 'tests'; readonly files: readonly string[] };

/** One place of production code, and what stands there instead. `find` occurs exactly once in the file. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A bug that is planted into a copy of the sources, to see it found. */
export interface PlantedBug {
  readonly name: string;
  /** The bug in a sentence: what the code does wrong with it. */
  readonly what: string;
  readonly edits: readonly Edit[];
  readonly bench: Bench;
}

export const simulator: Bench = { kind: 'simulator' };
export const clients: Bench = { kind: 'clients' };
export const bank: Bench = { kind: 'bank' };
export const placement: Bench = { kind: 'placement' };
export const splits: Bench = { kind: 'splits' };
export const returningRegions: Bench = { kind: 'returns' };
export const votingRegions: Bench = { kind: 'voters' };
export const history: Bench = { kind: 'history' };
export const frontEnds: Bench = { kind: 'frontEnds' };
export const rollouts: Bench = { kind: 'rollouts' };
export const instances: Bench = { kind: 'instances' };
export const age: Bench = { kind: 'age' };
export const topologies: Bench = { kind: 'topologies' };
export const raft: Bench = { kind: 'raft' };

export function tests(...files: string[]): Bench {
  return { kind: 'tests', files };
}

export class PatchError extends Error {
  override readonly name = 'PatchError';
}

/** `text` with the edit made. Throws {@link PatchError} unless `find` is there exactly once. */
export function plant(text: string, { file, find, replace }: Edit): string {
  const parts = text.split(find);
  if (parts.length !== 2) {
    throw new PatchError(
      `${file} has ${parts.length - 1} places like this one, not one; the planted bug must follow the code:\n${find}`,
    );
  }
  return parts.join(replace);
}
