import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { Expectations, within } from '../lib/expect.ts';
import { spread, type Scenario } from '../lib/scenario.ts';

const writes = 50;
const patienceMs = 60_000;
/** The nodes that lose their data directories, and (in `orders`) the order in which all three are started. */
const losses = [[0], [1], [2], [0, 1], [0, 2], [1, 2], [0, 1, 2]];
const orders = [
  [0, 1, 2],
  [0, 2, 1],
  [1, 0, 2],
  [1, 2, 0],
  [2, 0, 1],
  [2, 1, 0],
];
const joinFlags = ['--join', '--bootstrap', ''];
const cases = losses.flatMap((lost) =>
  orders.flatMap((order) => [[], joinFlags].map((flags) => ({ lost, order, flags }))),
);
/** Has no divisor in common with the number of cases: any few trials in a row are of all kinds. */
const stride = 37;

/** A supervisor starts the nodes again as before, or as nodes that join; then the operator does what they ask for. */
export const lostFolders: Scenario = {
  name: 'lost-folders',
  summary: `one, two or all of three folders are lost, and the nodes started in any order; all ${cases.length} ways: --trials ${cases.length}`,
  trials: 14,
  run: async ({ trials, say }) => {
    const cured: number[] = [];
    const violations: string[] = [];
    for (let trial = 0; trial < trials; trial++) {
      const { lost, order, flags } = cases[(trial * stride) % cases.length] as (typeof cases)[number];
      const name = `lost ${lost.map((at) => at + 1).join(' ')}, started ${order.map((at) => at + 1).join(' ')}${flags.length > 0 ? ' to join' : ''}`;
      const problems = await withRegion({}, async (region) => {
        const expected = new Expectations();
        const nodesAt = (places: readonly number[]): RegionNode[] => places.flatMap((at) => region.nodes[at] ?? []);
        await fill(region);
        await Promise.all(region.nodes.map((node) => node.kill()));
        for (const node of nodesAt(lost)) removeTestDirectory(node.dataFolder);
        for (const node of nodesAt(order)) {
          node.start({ args: nodesAt(lost).includes(node) ? flags : [] });
          await until(`${node.name} to be up`, () => node.isUp());
        }
        const startMs = performance.now();
        await cure(region, { lost: nodesAt(lost), joins: flags.length > 0, expected });
        await within('the cure', patienceMs, region.ready());
        cured.push(performance.now() - startMs);
        const wanted = lost.length === region.nodes.length ? 0 : writes;
        for (const node of region.nodes) {
          const db = await region.pinned(node);
          const found = await Promise.all(Array.from({ length: writes }, (_, at) => db.get(`k${at}`)));
          expected.equal(
            `writes at ${node.name}`,
            found.filter(({ value }, at) => value === String(at)).length,
            wanted,
          );
          await db.close();
        }
        return expected.problems;
      });
      violations.push(...problems.map((problem) => `${name}: ${problem}`));
      say(`${name}: ${problems.length} violations`);
    }
    return { figures: spread('started to whole again', cured), violations };
  },
};

/** Every other one without a quorum; all nodes have all of them in the end. */
async function fill(region: Region): Promise<void> {
  const db = await region.client();
  const calls = Array.from({ length: writes }, (_, at) => db.set(`k${at}`, String(at), { consistent: at % 2 === 0 }));
  await within('the writes', patienceMs, Promise.all(calls));
  await db.close();
  await region.settled();
}

interface Loss {
  readonly lost: readonly RegionNode[];
  readonly joins: boolean;
  readonly expected: Expectations;
}

/** What docs/lost-disks.md says. Until then nobody without data serves, nor is there a leader among them. */
async function cure(region: Region, { lost, joins, expected }: Loss): Promise<void> {
  const living = region.others(...lost);
  if (living.length === 0) {
    // Who was told to join waits for a region that is gone.
    if (joins) for (const node of lost) await startAnew(node, ['--new-region']);
    return;
  }
  for (const node of lost) {
    await until(`${node.name} to say what it lacks`, () => node.log.includes('has lost its data'));
    expected.holds(`${node.name} serves though it lost its data`, !(await node.isReady('local')));
  }
  const [survivor] = living;
  if (living.length === 1 && survivor !== undefined) {
    expected.holds(`${survivor.name} has no majority and says that it is ready`, !(await survivor.isReady()));
    await startAnew(survivor, ['--sole-survivor']);
  }
  await region.leader(living);
  const via = living.map(({ clientUrl }) => clientUrl).join(',');
  for (const node of lost) {
    await startAnew(node, ['--rebuild', '--via', via]);
    await until(`${node.name} to have all`, () => node.isReady(), patienceMs);
  }
}

async function startAnew(node: RegionNode, args: readonly string[]): Promise<void> {
  await node.stop();
  node.start({ args });
}
