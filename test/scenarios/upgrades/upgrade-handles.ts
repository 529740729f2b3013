import type { Client } from '@skerry/client';
import { skerryBin } from '../../support/harness/cli.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { binOf, loadConnect, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { report, type Scenario } from '../lib/scenario.ts';

const bootstrapToken = 'the-bootstrap-token-of-this-scenario';
const leasedKey = 'shop/leased';

/** Fault F13: tickets, receipts and leases that the previous release gave out keep working during and after the upgrade. */
export const upgradeHandles: Scenario = {
  name: 'upgrade-handles',
  summary: `tickets, receipts and leases of ${previousRelease} survive the upgrade`,
  trials: 1,
  run: async () => {
    const skipped = whyNoBuilds(previousRelease);
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const options = { bin: await binOf(previousRelease), settings: { partitions: 2, bootstrapToken } };
    return withRegion(options, async (region) =>
      report([{ name: 'nodes upgraded', value: region.nodes.length, unit: 'count' }], await upgrade(region)),
    );
  },
};

interface Ticket {
  readonly key: string;
  readonly ticket: string;
}

async function upgrade(region: Region): Promise<string[]> {
  const [first] = region.nodes as [RegionNode];
  const access = { accessToken: await createToken(first, 'shop') };
  const otherToken = await createToken(first, 'other');
  const endpoints = region.nodes.map(({ clientUrl }) => clientUrl);
  const connectOld = await loadConnect(previousRelease);
  const old = await connectOld({ endpoints, ...access });
  try {
    const lease = await old.lease(20_000, { key: 'shop/lock' });
    await old.set(leasedKey, 'held', { lease: lease.id });
    const { receipt = '' } = await old.set('shop/offline', 'x', { consistent: false });
    await old.receipt(receipt).wait();
    const tickets = await undecidedWrites(
      region,
      await connectOld({ endpoints: [first.clientUrl], discover: false, ...access }),
    );

    const violations: string[] = [];
    for (const node of region.nodes) {
      await node.stop();
      node.start({ bin: skerryBin });
      await region.ready();
      const db = await region.client([node], { ...access, discover: false });
      const problems = await problemsOf(db, { receipt, ticket: tickets.pop() as Ticket, lease: lease.id });
      if (!(await lease.renewed())) problems.push('the old client lost its lease');
      violations.push(...problems.map((problem) => `after ${node.name}: ${problem}`));
    }
    const other = await region.client(region.nodes, { accessToken: otherToken });
    const attached = await other.set('other/key', 'x', { lease: lease.id }).catch(() => null);
    if (attached !== null) violations.push('another token attached a key to the lease');
    await lease.revoke();
    if ((await old.get(leasedKey)).value !== null) violations.push('the key outlives its lease');
    return violations;
  } finally {
    await old.close();
  }
}

/** One write for each node, all sent through the first node while the others are paused. Closes `db`. */
async function undecidedWrites({ nodes }: Region, db: Client): Promise<Ticket[]> {
  const paused = nodes.slice(1);
  for (const node of paused) node.pause();
  const keys = nodes.map(({ name }) => `shop/undecided-${name}`);
  const responses = await Promise.all(keys.map((key) => db.set(key, 'x', { blocking: false, timeoutMs: 200 })));
  for (const node of paused) node.resume();
  await db.close();
  return responses.map(({ ticket, outcome }, index) => {
    if (ticket === undefined) throw new Error(`a write without a quorum ended as ${outcome}, without a ticket`);
    return { key: keys[index] as string, ticket };
  });
}

async function problemsOf(
  db: Client,
  { receipt, ticket, lease }: { readonly receipt: string; readonly ticket: Ticket; readonly lease: string },
): Promise<string[]> {
  const problems: string[] = [];
  const { state } = await db.receipt(receipt).state();
  if (state !== 'promoted') problems.push(`the receipt is ${state}`);
  const { outcome } = await db.resolve(ticket.ticket);
  const expected = (await db.get(ticket.key)).value === null ? 'notApplied' : 'applied';
  if (outcome !== expected) problems.push(`the ticket resolves to ${outcome}, but the write was ${expected}`);
  if ((await db.get(leasedKey)).value !== 'held') problems.push('the key on the lease is gone');
  if (!(await db.set(leasedKey, 'held', { lease })).valid) problems.push('a key cannot be attached to the lease');
  return problems;
}

/** Creates a token that may read and write the keys under `NAME/`. */
async function createToken({ clientUrl }: RegionNode, name: string): Promise<string> {
  const headers = { authorization: `Bearer ${bootstrapToken}`, 'content-type': 'application/json' };
  const send = (method: string, path: string, body: object): Promise<Response> =>
    fetch(`${clientUrl.replace('ws:', 'http:')}/v1/access/${path}`, { method, headers, body: JSON.stringify(body) });
  await send('PUT', `roles/${name}`, { rules: [{ prefix: `${name}/`, allow: ['read', 'write'] }] });
  const response = await send('POST', 'tokens', { name, roles: [name], endMs: null });
  return ((await response.json()) as { token: string }).token;
}
