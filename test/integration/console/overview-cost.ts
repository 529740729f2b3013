import { connect, type Client } from '@skerry/client';
import { followOverview, readOverview, type Overview, type PrefixOverview, type RolloutClient } from '@skerry/delivery';
import { expect, onTestFinished } from 'vitest';
import type { ErrorNode } from '../errors/node.ts';
import { commitOf, createToken, forEachPrefix, putApplied, putEnded, putReports } from './records.ts';

export const bootstrapToken = 'a-token-that-is-long-enough-for-everybody';

/** Connects with a new token that has these rules, until the test ends. */
export async function clientWith(
  node: ErrorNode,
  name: string,
  rules: Readonly<Record<string, readonly string[]>>,
): Promise<Client> {
  const { clientUrl } = node.server;
  const accessToken = await createToken({ clientUrl, accessToken: bootstrapToken }, name, rules);
  const db = await connect({ endpoints: [clientUrl], accessToken });
  onTestFinished(() => db.close());
  return db;
}

/** Counts the calls of a client. `prefixReads` are the gets and listings that concern a single prefix. */
export function counted(client: Client): { readonly db: RolloutClient; readonly cost: Readonly<Record<Cost, number>> } {
  const cost = { watches: 0, listings: 0, scans: 0, prefixReads: 0, valueBytes: 0 };
  const db = {
    runtime: client.runtime,
    regions: client.regions.bind(client),
    watch(...args: Parameters<Client['watch']>) {
      cost.watches++;
      return client.watch(...args);
    },
    async get(...args: Parameters<Client['get']>) {
      const response = await client.get(...args);
      cost.prefixReads++;
      cost.valueBytes += response.value?.length ?? 0;
      return response;
    },
    async list(...args: Parameters<Client['list']>) {
      const page = await client.list(...args);
      cost[args[0].includes('\0', 1) ? 'prefixReads' : 'listings']++;
      for (const { value } of page.entries) cost.valueBytes += value?.length ?? 0;
      if (args[0].endsWith('/rollout/') && args[1]?.after === '') cost.scans++;
      return page;
    },
  };
  return { db: db as unknown as RolloutClient, cost };
}

type Cost = 'watches' | 'listings' | 'scans' | 'prefixReads' | 'valueBytes';

/** The first overview of a stream. */
interface FirstResult {
  readonly isComplete: boolean;
  /** The states of the rollouts, without duplicates. */
  readonly states: readonly string[];
}

/** Loads and follows `count` prefixes, each with 20 files, 10 instances and a promoted rollout. */
export async function expectBoundedCost(node: ErrorNode, count: number, firstResult: FirstResult): Promise<void> {
  const root = await connect({ endpoints: [node.server.clientUrl], accessToken: bootstrapToken });
  onTestFinished(() => root.close());
  const under = `many-${count}/`;
  const prefixes = Array.from({ length: count }, (_, index) => `${under}${index}/`);
  const reports = Array.from({ length: 10 }, () => ({}));
  const [first, second] = [commitOf('a', 'First'), commitOf('b', 'Second')];
  await forEachPrefix(prefixes, (prefix) =>
    Promise.all([
      putApplied(root, prefix, first),
      putReports(root, prefix, reports),
      putEnded(root, prefix, { id: 'a1' }),
    ]),
  );
  const { db, cost } = counted(await clientWith(node, `many-${count}`, { [under]: ['read', 'watch'] }));
  const stream = followOverview(db, { tickMs: 10 });
  onTestFinished(async () => void (await stream.return()));
  const next = async (): Promise<Overview> => (await stream.next()).value ?? expect.unreachable();
  let overview = await next();
  expect(overview.prefixes.filter(({ instances }) => instances === 10)).toHaveLength(count);
  expect(cost.listings).toBeLessThanOrEqual(8);
  const states = (): string[] => [...new Set(overview.prefixes.map(({ rollout }) => rollout.state))];
  expect({ isComplete: overview.isComplete, states: states() }).toEqual(firstResult);
  while (!overview.isComplete) overview = await next();
  expect(states()).toEqual(['promoted']);

  await forEachPrefix(prefixes, (prefix) => putApplied(root, prefix, second));
  const isOnSecond = ({ applied }: PrefixOverview): boolean =>
    applied !== 'unreadable' && applied?.commit?.hash === second.hash;
  while (!overview.prefixes.every(isOnSecond)) overview = await next();
  expect(cost).toMatchObject({ watches: 2, prefixReads: 0, valueBytes: 0 });

  const reader = counted(await clientWith(node, `reader-${count}`, { [under]: ['read'] }));
  expect(await readOverview(reader.db)).toEqual(overview);
  // Without the right to watch, the apply records and reports are listed with their values too, 1,000 in each page.
  expect(reader.cost.prefixReads).toBe(0);
  expect(reader.cost.listings).toBeLessThanOrEqual(5 + count / 20);
}
