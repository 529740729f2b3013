import type { Client } from '@skerry/client';
import { withCluster, type Cluster } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { spread, type Figure, type Scenario } from '../lib/scenario.ts';

const accountCount = 20;
const clientCount = 30;
/** In the second region, where they read alone. */
const observerCount = 3;
const openingBalance = 100;
const total = accountCount * openingBalance;
const accounts = Array.from({ length: accountCount }, (_, i) => `account/${i}`);

/** What all clients together did. */
class Books {
  readonly violations: string[] = [];
  readonly transferMs: number[] = [];
  readonly auditMs: number[] = [];
  readonly remoteMs: number[] = [];
  moved = 0;
  refused = 0;
  timedOut = 0;
  stopped = false;
  #next = 0;

  /** A value that nobody wrote before, so that no comparison takes one balance for another. */
  value(balance: number): string {
    return `${balance} (${this.#next++})`;
  }
}

/**
 * The bank test: clients transfer money between accounts in all partitions while nodes are killed. A transaction that
 * reads all accounts must always see the same sum, in a second region too.
 */
export const bank: Scenario = {
  name: 'bank',
  summary:
    'money moves between 20 accounts in all partitions, from 30 clients, under kill -9: everybody sees the same sum, always, in a second region, too',
  trials: 20,
  run: async ({ trials, short = false, say }) =>
    withCluster({ sizes: short ? [3, 1] : [3, 3], settings: { partitions: short ? 3 : 8 } }, async (cluster) => {
      const books = new Books();
      const [region, otherRegion] = [cluster.region(0), cluster.region(1)];
      const clients = await Promise.all(
        // Disable failover, because a client that moved to the other region would transfer money there concurrently.
        Array.from({ length: clientCount }, (_, i) =>
          region.client(rotated(region.nodes, i), { failover: false, scope: 'region' }),
        ),
      );
      const [first] = clients as [Client];
      await open(first, books);
      await cluster.level();
      const observers = await Promise.all(
        Array.from({ length: observerCount }, (_, i) =>
          otherRegion.client(rotated(otherRegion.nodes, i), { failover: false }),
        ),
      );
      const work = Promise.all([
        ...clients.map((client, i) => serve(client, books, i)),
        ...observers.map((client, i) => observe(client, books, `client ${i} in the second region`)),
      ]);
      for (let trial = 1; trial <= trials; trial++) {
        const before = books.moved;
        await hurt(trial % 4 === 0 ? otherRegion : region, trial);
        await progress(books);
        say(`kill ${trial}: ${books.moved - before} transfers, ${books.auditMs.length} audits so far`);
      }
      books.stopped = true;
      await work;
      await endAudit(cluster, books);
      return { figures: figuresOf(books), violations: books.violations };
    }),
};

/** Regions agree on what all of their nodes can do within a second or two. */
async function open(client: Client, books: Books): Promise<void> {
  await until('the regions to take such transactions', async () => {
    try {
      await client.txn({ then: accounts.map((set) => ({ set, value: books.value(openingBalance) })) });
      return true;
    } catch (error) {
      if ((error as { code?: string }).code !== 'CROSS_PARTITION') throw error;
      return false;
    }
  });
}

async function endAudit(cluster: Cluster, books: Books): Promise<void> {
  await cluster.level();
  for (const region of cluster.regions)
    for (const node of region.nodes) await audit(await region.client([node]), books, `${node.name} in the end`);
}

/** Every third time all nodes at once, else one that leads something, or any. */
async function hurt(region: Region, trial: number): Promise<void> {
  const leader = await region.leader();
  const victims = trial % 3 === 0 ? region.nodes : [region.nodes[trial % region.nodes.length] ?? leader];
  await pause(Math.random() * 300);
  for (const node of victims) void node.kill();
  await Promise.all(victims.map((node) => node.ended));
  await pause(300);
  for (const node of victims) node.start();
  await region.ready();
}

/** Money moves again: each client has been served since. */
async function progress(books: Books): Promise<void> {
  const enough = books.moved + clientCount;
  const deadlineMs = performance.now() + 45_000;
  while (books.moved < enough && performance.now() < deadlineMs) await pause(50);
  if (books.moved < enough)
    books.violations.push(`after a kill only ${books.moved + clientCount - enough} transfers in 45 s`);
}

async function serve(client: Client, books: Books, number: number): Promise<void> {
  while (!books.stopped) {
    if (Math.random() < 0.1) await audit(client, books, `client ${number}`);
    else await transfer(client, books, number % 2 === 1);
  }
}

async function observe(client: Client, books: Books, who: string): Promise<void> {
  while (!books.stopped) {
    await audit(client, books, who, books.remoteMs);
    await pause(5);
  }
}

async function audit(client: Client, books: Books, who: string, tookMs: number[] = books.auditMs): Promise<void> {
  const startMs = performance.now();
  const { results } = await client.txn({ then: accounts.map((get) => ({ get })) });
  tookMs.push(performance.now() - startMs);
  const balances = results.map(({ value }) => balanceIn(value));
  const sum = balances.reduce((a, b) => a + b, 0);
  if (sum !== total) books.violations.push(`${who} saw ${sum} instead of ${total}: ${balances.join(' ')}`);
}

/** `isHasty`: it gives up after a while, and must be told truly what became of it. */
async function transfer(client: Client, books: Books, isHasty: boolean): Promise<void> {
  const from = Math.floor(Math.random() * accountCount);
  const to = (from + 1 + Math.floor(Math.random() * (accountCount - 1))) % accountCount;
  const keys = [accounts[from] as string, accounts[to] as string] as const;
  const startMs = performance.now();
  const read = await client.txn({ then: keys.map((get) => ({ get })) });
  const [one = null, other = null] = read.results.map(({ value }) => value);
  const amount = 1 + Math.floor(Math.random() * 20);
  const after = [books.value(balanceIn(one) - amount), books.value(balanceIn(other) + amount)];
  const { outcome, succeeded } = await client.txn(
    {
      if: [
        { key: keys[0], value: one },
        { key: keys[1], value: other },
      ],
      then: keys.map((set, i) => ({ set, value: after[i] as string })),
    },
    isHasty ? { blocking: false, timeoutMs: 200 } : {},
  );
  if (outcome !== 'applied') {
    books.timedOut++;
    return;
  }
  if (!succeeded) {
    books.refused++;
    return;
  }
  books.moved++;
  books.transferMs.push(performance.now() - startMs);
}

function balanceIn(value: string | null): number {
  return value === null ? Number.NaN : Number.parseInt(value, 10);
}

function rotated(nodes: readonly RegionNode[], by: number): RegionNode[] {
  return nodes.map((_, i) => nodes[(i + by) % nodes.length] as RegionNode);
}

function figuresOf(books: Books): Figure[] {
  const count = (name: string, value: number): Figure => ({ name, value, unit: 'count' });
  return [
    count('transfers', books.moved),
    count('transfers that came too late for a balance', books.refused),
    count('transfers without an answer in time', books.timedOut),
    count('audits', books.auditMs.length),
    ...spread('a transfer, with its reading', books.transferMs),
    ...spread('an audit', books.auditMs),
    count('audits in the second region', books.remoteMs.length),
    ...spread('an audit there', books.remoteMs),
  ];
}
