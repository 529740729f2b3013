import type { Client, Lease } from '@skerry/client';
import { proxyOf } from '@skerry/testing/internal';
import { prefix, RestartingFleet } from './restarting-fleet.ts';

export interface RestartCost {
  requests: number;
  /** Of the arguments, responses and watch events, as JSON. */
  bytes: number;
  downMax: number;
}

/** Counts every call of an instance, except the renewals of its leases and its one watch of the stored keys. */
function counted(client: Client, cost: RestartCost): Client {
  const add = <T>(data: T): T => {
    const text = JSON.stringify([data], (_, value: unknown) =>
      value instanceof Uint8Array ? 'x'.repeat(value.length) : value,
    );
    cost.bytes += text.length;
    return data;
  };
  const call = (name: keyof Client, input: unknown[]): unknown => {
    cost.requests++;
    return Reflect.apply(client[name] as () => unknown, client, add(input));
  };
  const watch = (...input: unknown[]): unknown => {
    const feed = call('watch', input) as AsyncIterator<unknown>;
    const next = feed.next.bind(feed);
    return Object.assign(feed, { next: () => next().then(add) });
  };
  const lease = async (...input: unknown[]): Promise<Lease> => {
    const granted = await (call('lease', input) as Promise<Lease>);
    const revoke = granted.revoke.bind(granted);
    return Object.assign(granted, { revoke: () => (cost.requests++, add(granted.key), revoke()) });
  };
  const plain = (['get', 'set', 'delete', 'list', 'regions'] as const).map((name) => [
    name,
    (...input: unknown[]) => (call(name, input) as Promise<unknown>).then(add),
  ]);
  return proxyOf(client, { ...Object.fromEntries(plain), watch, lease });
}

/** Measures a direct write to a fleet with a budget of five. Ten instances share a connection, to save CPU time. */
export async function costOfRestart(instanceCount: number, regionCount: number): Promise<RestartCost> {
  const fleet = new RestartingFleet(regionCount);
  const { cluster } = fleet;
  const cost = { requests: 0, bytes: 0, downMax: 0 };
  const regions = Array.from(
    { length: regionCount * Math.ceil(instanceCount / regionCount / 10) },
    (_, index) => 1 + (index % regionCount),
  );
  const [operator, ...clients] = await cluster.clients([1, ...regions]);
  await cluster.finish(operator.set(`${prefix}env`, 'v1', { regions: 'all' }));
  for (let index = 0; index < instanceCount; index++)
    fleet.add(counted(clients[index % clients.length] ?? operator, cost), {
      maxUnavailable: 5,
      healthIntervalMs: 1_000,
    });
  await fleet.settle('v1');
  fleet.reset();
  Object.assign(cost, { requests: 0, bytes: 0 });
  await cluster.finish(operator.set(`${prefix}env`, 'v2'));
  await fleet.settle('v2', fleet.servers, instanceCount * 2_000);
  return { ...cost, downMax: fleet.downMax };
}
