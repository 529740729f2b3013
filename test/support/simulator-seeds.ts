/** The run `npm run sim -- --seed SEED FLAGS`. */
export interface SimulatorSeed {
  readonly seed: number;
  readonly flags: string;
  /** Events from the simulator's `sometimes.ts` that the run must reach, so that it keeps testing them. */
  readonly reaches?: readonly string[];
}

export type SeedGroup = 'core' | 'store' | 'regions' | 'delivery';

/**
 * The fixed seeds that CI runs, at least one per mode. Each group is a test file in `packages/verification/simulator/src`. The mutations
 * in `test/planted` name these seeds, so run `npm run planted` after you replace one.
 */
export const ciSeeds: Readonly<Record<SeedGroup, readonly SimulatorSeed[]>> = {
  core: [
    { seed: 3_270, flags: '--users' },
    { seed: 5, flags: '--identity', reaches: ['separate cluster refused', 'earlier life of a reused name refused'] },
    {
      seed: 465,
      flags: '--load',
      reaches: [
        'calls completed with all disks slow',
        'all nodes paused under a CPU quota',
        'connections queued at a node',
        'fleet registered again',
        'renewal arrived at the last moment',
      ],
    },
    {
      seed: 29,
      flags: '--instances',
      reaches: [
        'transaction across partitions',
        'instance restarted without its home region',
        'delivery checked while another partition has no quorum',
        'cluster restored in place',
        'instance took the state after a loss',
      ],
    },
    {
      seed: 24,
      flags: '--rollouts',
      reaches: ['rollout promoted', 'controller crashed', 'instance crashed'],
    },
    {
      seed: 1_415,
      flags: '--repositories',
      reaches: ['target skipped for missing instances', 'target skipped for a verdict'],
    },
    { seed: 26, flags: '--restarts', reaches: ['bad write held back', 'bad write tried again after a backoff'] },
  ],
  store: [
    { seed: 3_344, flags: '' },
    { seed: 11_674, flags: '' },
    { seed: 1_003, flags: '', reaches: ['read failed'] },
    { seed: 880_120, flags: '--load' },
    { seed: 1, flags: '--lasting' },
    { seed: 6, flags: '--older-disks', reaches: ['older disk detected', 'member replaced'] },
    { seed: 1_009, flags: '--bank', reaches: ['money moved between partitions'] },
    { seed: 4_177, flags: '--bank' },
    { seed: 1, flags: '--bank', reaches: ['money moved between partitions'] },
    { seed: 5_695, flags: '--placement' },
    { seed: 1, flags: '--splits', reaches: ['partitions split'] },
    { seed: 3, flags: '--history' },
    {
      seed: 33,
      flags: '--age',
      reaches: [
        'restarted while idle',
        'lock lost while idle',
        'long lease expired',
        'large lease ended',
        'idle period without any record to expire',
      ],
    },
  ],
  regions: [
    { seed: 1_135, flags: '' },
    { seed: 4_177, flags: '' },
    { seed: 6_783, flags: '' },
    { seed: 42, flags: '--evictions --upgrade', reaches: ['finalized under faults'] },
    { seed: 4_545, flags: '--returns' },
    { seed: 2_184, flags: '--returns' },
    { seed: 7_946, flags: '--survivors', reaches: ['sole survivor', 'sole survivor behind another region'] },
    { seed: 2_130, flags: '--voters' },
    {
      seed: 77,
      flags: '--load',
      reaches: ['global lock acquired', 'lease kept through a cut', 'calls completed without the old leader'],
    },
    { seed: 39, flags: '--sessions', reaches: ['session read while entries were held back'] },
    {
      seed: 143,
      flags: '--identity',
      reaches: ['removed region added again with its disks', 'duplicate region refused'],
    },
    {
      seed: 10,
      flags: '--slow-links',
      reaches: ['line broken during large values', 'large values crossed a slow line'],
    },
    { seed: 12, flags: '--slow-links', reaches: ['line broken during anti-entropy', 'caught up over a slow line'] },
    { seed: 1_021_156_981, flags: '--front-ends' },
    {
      seed: 157,
      flags: '--topologies',
      reaches: [
        'indirect region checked',
        'path of several relays checked',
        'dead region checked',
        'stable position checked',
        'deleted key checked',
        'region rebuilt',
      ],
    },
  ],
  delivery: [
    { seed: 6, flags: '--rollouts' },
    { seed: 7, flags: '--rollouts' },
    { seed: 14, flags: '--rollouts', reaches: ['promotion undone'] },
    { seed: 17, flags: '--rollouts' },
    { seed: 19, flags: '--rollouts' },
    { seed: 27, flags: '--rollouts' },
    {
      seed: 26_668,
      flags: '--repositories',
      reaches: ['instances registered in a partitioned region', 'pipeline stopped by an instance'],
    },
    { seed: 19_492, flags: '--repositories' },
    {
      seed: 10,
      flags: '--instances',
      reaches: [
        'transaction across partitions',
        'instance restarted without its home region',
        'instance took the state after a loss',
        'cluster restored from a backup',
        'client left its home region',
        'instance reported a lagging node',
      ],
    },
    { seed: 19, flags: '--instances', reaches: ['instance crashed on a candidate with a hotfix'] },
    { seed: 1, flags: '--instances' },
    { seed: 63, flags: '--instances' },
    { seed: 12, flags: '--restarts', reaches: ['stage waited for a slot', 'instance reported as returning'] },
  ],
};

export const allCiSeeds: readonly SimulatorSeed[] = Object.values(ciSeeds).flat();

export function isCiSeed({ seed, flags }: SimulatorSeed): boolean {
  return allCiSeeds.some((one) => one.seed === seed && one.flags === flags);
}
