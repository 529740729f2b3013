import { partitionOf } from '@skerry/protocol';
import type { Client } from '@skerry/client';
import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { Expectations, timed, within } from '../lib/expect.ts';
import { spread, type Scenario } from '../lib/scenario.ts';

const partitions = 4;
const copies = 3;
/** The latency limit for a local get or set on a busy machine. It allows for a sync and a request to other nodes. */
const atOnceMs = 500;
const patienceMs = 60_000;

interface Times {
  readonly reads: number[];
  readonly writes: number[];
  /** From starting the holders until nobody else keeps a write for them. */
  readonly handedOver: number[];
}

interface Trial {
  readonly prefix: string;
  readonly partition: number;
  /** Whether one of the remaining nodes is killed and restarted during the trial. */
  readonly restarts: boolean;
  readonly count: number;
}

/** All nodes that hold a key are killed; the others of the region take writes of it and show them, and hand them over. */
export const holdersAway: Scenario = {
  name: 'holders-away',
  summary: `seven nodes, ${copies} copies: all holders of a partition are killed; the others take its writes without a quorum, and hand them over`,
  trials: 6,
  run: ({ trials, say, short = false }) =>
    withRegion({ nodes: 7, settings: { partitions, replication: copies } }, async (region) => {
      await until('each partition to have its holders', () => isPlaced(region), patienceMs);
      const times: Times = { reads: [], writes: [], handedOver: [] };
      const violations: string[] = [];
      for (let number = 1; number <= trials; number++) {
        const expected = new Expectations();
        const trial = {
          prefix: `t${number}/`,
          partition: 1 + (number % (partitions - 1)),
          restarts: number % 2 === 0,
          count: short ? 20 : 200,
        };
        await outage(region, trial, { times, expected });
        violations.push(...expected.problems.map((problem) => `trial ${number}: ${problem}`));
        say(`trial ${number}: ${expected.problems.length} violations`);
      }
      const figures = [
        ...spread('local get', times.reads, { max: atOnceMs }),
        ...spread('local set', times.writes, { max: atOnceMs }),
        ...spread('from the start of the holders until they have everything', times.handedOver),
      ];
      return { figures, violations };
    }),
};

async function outage(
  region: Region,
  { prefix, partition, restarts, count }: Trial,
  { times, expected }: { readonly times: Times; readonly expected: Expectations },
): Promise<void> {
  const [first] = region.nodes as [RegionNode];
  const names = (await first.status())?.partitions[partition]?.voters ?? [];
  const holders = names.map((name) => region.node(name));
  const others = region.others(...holders);
  const keys = keysIn(partition, prefix, count);
  const total = `${keysIn(partition, `${prefix}total`, 1)[0]}`;
  const before = await region.client(others);
  await before.set(keys[0] as string, 'before');
  await Promise.all(holders.map((node) => node.kill()));

  const clients = await Promise.all(others.map((node) => region.pinned(node)));
  const receipts: string[] = [];
  for (const [at, key] of keys.entries()) {
    const db = clients[at % clients.length] as Client;
    const { value, ms } = await timed(() => db.set(key, `${key} anew`, { consistent: false }));
    times.writes.push(ms);
    expected.holds(`a set of ${key} is not valid`, value.valid);
    receipts.push(value.receipt ?? '');
    await db.counter(total).add(1, { consistent: false });
    const read = await timed(() => db.get(key, { consistent: false }));
    times.reads.push(read.ms);
    expected.equal(`${key} where it was written`, [read.value.value, read.value.behind], [`${key} anew`, true]);
  }
  if (restarts) {
    const [one] = others as [RegionNode];
    await one.kill();
    one.start();
    await until('it to be up', () => one.isUp(), patienceMs);
  }
  // A node that starts serves nobody before it has read the rules of access in all partitions.
  const serving = restarts ? clients.slice(1) : clients;
  for (const [at, db] of serving.entries())
    await until(
      `node ${at + 1} of the others to show what all of them wrote`,
      async () => {
        const found = await Promise.all(
          keys.map((key) => db.get(key, { consistent: false, blocking: false, timeoutMs: 2_000 })),
        );
        return found.every(({ value }, i) => value === `${keys[i]} anew`);
      },
      patienceMs,
    );

  const startMs = performance.now();
  for (const node of holders) node.start();
  await until('nobody to keep anything for the holders', () => isHandedOver(region), patienceMs);
  times.handedOver.push(performance.now() - startMs);
  await region.ready();
  for (const [at, db] of clients.entries()) {
    const found = await within('consistent gets', patienceMs, Promise.all(keys.map((key) => db.get(key))));
    expected.equal(
      `what there is at node ${at + 1} of the others`,
      found.map(({ value }) => value),
      keys.map((key) => `${key} anew`),
    );
    expected.equal('the additions', String((await db.counter(total).get()).value), String(count));
  }
  const states = await Promise.all(receipts.map((text) => before.receipt(text).wait()));
  expected.equal('the receipts', [...new Set(states.map(({ state }) => state))], ['promoted']);
  // What a node keeps on its disk, it has again after a start.
  const [, second] = others as [RegionNode, RegionNode];
  await second.kill();
  second.start();
  await region.ready();
  const left = (await second.status())?.partitions.map(({ pending }) => pending) ?? [];
  expected.holds('a node still has writes on its disk that it kept for others', left.length > 0 && !left.some(Boolean));
  await Promise.all([before, ...clients].map((db) => db.close()));
}

function keysIn(partition: number, prefix: string, count: number): string[] {
  const keys: string[] = [];
  for (let number = 0; keys.length < count; number++) {
    const key = `${prefix}${number}`;
    if (partitionOf(key, partitions) === partition) keys.push(key);
  }
  return keys;
}

/** Each partition but the first is on as many nodes as it is to have copies, and has a leader. */
async function isPlaced({ running }: Region): Promise<boolean> {
  const statuses = await Promise.all(running.map((node) => node.status()));
  return Array.from({ length: partitions - 1 }, (_, i) => i + 1).every((partition) => {
    const found = statuses.map((status) => status?.partitions[partition]);
    const holders = found.filter((one) => one !== undefined && one.role !== 'elsewhere');
    return holders.length === copies && found.every((one) => one?.leader != null && one.voters.length === copies);
  });
}

async function isHandedOver({ running }: Region): Promise<boolean> {
  const statuses = await Promise.all(running.map((node) => node.status()));
  return statuses.every((status) => status?.partitions.every(({ pending }) => pending === 0) === true);
}
