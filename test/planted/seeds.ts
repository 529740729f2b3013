import { pathToFileURL } from 'node:url';

/**
 * Runs worlds of one build of the simulator until one is broken:
 * `node seeds.js SIMULATOR-INDEX FIRST COUNT simulator|clients|bank|placement|splits|returns|voters|history|frontEnds|rollouts|instances|age|topologies`.
 */
interface Simulator {
  /** Changes the plan of a world to one with real clients. */
  readonly withUsers: unknown;
  /** To one with accounts in all partitions. */
  readonly withBank: unknown;
  /** To one in which partitions are placed on some of the nodes. */
  readonly withPlacement: unknown;
  /** To one in which they split. */
  readonly withSplits: unknown;
  /** To one of regions that lose each other and meet again. */
  readonly withReturns: unknown;
  /** To one in which calls wait for the voting regions. */
  readonly withVoters: unknown;
  /** To one that records history. */
  readonly withHistory: (plan: unknown) => unknown;
  readonly withThreeRegions: (plan: unknown) => unknown;
  /** To one with the calls of the etcd and Consul front ends. */
  readonly withFrontEnds: unknown;
  /** To one with staged rollouts. */
  readonly withRollouts: unknown;
  /** To one whose instances must run whole versions. */
  readonly withInstances: unknown;
  /** To one that lives for months. */
  readonly withAge: unknown;
  /** To one whose links between regions stay broken. */
  readonly withTopologies: unknown;
  runSeed(
    seed: number,
    options: { readonly adjust?: unknown },
  ): Promise<{ readonly violations: readonly { readonly invariant: string; readonly message: string }[] }>;
}

const [index = '', first = '1', count = '1', worlds = 'simulator'] = process.argv.slice(2);
const {
  runSeed,
  withAge,
  withBank,
  withFrontEnds,
  withHistory,
  withInstances,
  withPlacement,
  withReturns,
  withRollouts,
  withSplits,
  withThreeRegions,
  withTopologies,
  withUsers,
  withVoters,
} = (await import(pathToFileURL(index).href)) as Simulator;
const adjust = {
  clients: withUsers,
  bank: withBank,
  placement: withPlacement,
  splits: withSplits,
  returns: withReturns,
  voters: withVoters,
  frontEnds: withFrontEnds,
  rollouts: withRollouts,
  instances: withInstances,
  age: withAge,
  topologies: withTopologies,
  history: (plan: unknown) => withHistory(withThreeRegions(plan)),
}[worlds];
for (let seed = Number(first); seed < Number(first) + Number(count); seed++) {
  const { violations } = await runSeed(seed, adjust === undefined ? {} : { adjust });
  // The line also says that this process is alive.
  process.stdout.write(`${JSON.stringify({ seed, violations: violations.slice(0, 50) })}\n`);
  if (violations.length > 0) break;
}
