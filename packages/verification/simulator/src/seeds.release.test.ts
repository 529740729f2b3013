import { seedsOf, testSeeds } from './testing/seeds.ts';

// More seeds than CI has time for: larger clusters, combinations of modes, and rarer events.
const topologies = ['indirect region checked', 'dead region checked', 'stable position checked', 'deleted key checked'];

testSeeds([
  ...seedsOf({
    '': [3],
    '--users': [3],
    '--returns': [1],
    '--placement': [18],
    '--splits': [16],
    '--voters': [1],
    '--history': [1],
    '--load': [113, 247, 343],
    '--placement --splits': [1_023],
    '--bank --placement': [41_015],
    '--bank --splits': [108],
    '--history --splits': [250_372_311],
  }),
  { seed: 13, flags: '--slow-links', reaches: ['region restarted during a transfer'] },
  { seed: 1_016, flags: '--restarts', reaches: ['agent lost its leases', 'budget exceeded across a fault'] },
  { seed: 1_021, flags: '--restarts', reaches: ['agent killed during a restart'] },
  // A partitioned region keeps a candidate that another region has aborted.
  { seed: 1_070, flags: '--restarts' },
  { seed: 1_115, flags: '--restarts' },
  { seed: 1_127, flags: '--restarts' },
  { seed: 1_138, flags: '--restarts', reaches: ['restart without a slot'] },
  { seed: 11, flags: '--topologies', reaches: [...topologies, 'region removed'] },
  { seed: 58, flags: '--topologies', reaches: [...topologies, 'region name reused'] },
  { seed: 127, flags: '--topologies', reaches: [...topologies, 'region name reused', 'finalized under faults'] },
  // A client dials the only node of its home region while that has no power.
  { seed: 599_558_017, flags: '--topologies' },
  // Several regions record the first instance of a prefix concurrently.
  { seed: 9_950_005, flags: '--age' },
  // A new kind of conflict occurs in every season.
  { seed: 9_950_009, flags: '--age' },
  // The region of the first pipeline synchronizes late.
  { seed: 9_980_295, flags: '--repositories' },
]);
