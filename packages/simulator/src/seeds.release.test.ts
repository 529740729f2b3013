import { seedsOf, testSeeds } from './testing/seeds.ts';

// More seeds than CI has time for: larger clusters, combinations of modes, and rarer events.
const topologies = ['indirect region checked', 'dead region checked', 'stable position checked', 'deleted key checked'];
const instances = [
  'transaction across partitions',
  'instance restarted without its home region',
  'instance took the state after a loss',
];

testSeeds([
  ...seedsOf({
    '': [3],
    '--users': [3],
    '--returns': [1],
    '--placement': [18],
    '--splits': [16],
    '--voters': [1],
    '--history': [1],
    '--placement --splits': [1_023],
    '--bank --placement': [41_015],
    '--bank --splits': [108],
    '--history --splits': [250_372_311],
  }),
  { seed: 1, flags: '--bank', reaches: ['money moved between partitions'] },
  { seed: 11, flags: '--topologies', reaches: [...topologies, 'region removed'] },
  { seed: 58, flags: '--topologies', reaches: [...topologies, 'region name reused'] },
  { seed: 127, flags: '--topologies', reaches: [...topologies, 'region name reused', 'finalized under faults'] },
  {
    seed: 10,
    flags: '--instances',
    reaches: [
      ...instances,
      'cluster restored from a backup',
      'client left its home region',
      'instance reported a lagging node',
    ],
  },
]);
