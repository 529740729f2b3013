import { partitionOf } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import { anyone } from '../callers/table.ts';
import { Client, keyIn, Node, set } from '../testing/admission-harness.ts';

describe('a node with more requests than it can serve', () => {
  it('gives each client the same throughput and flow-control credit, however many requests the client sends', () => {
    const node = new Node();
    const [small, large] = [new Client(node), new Client(node)];
    node.run(3_000, () => {
      large.keepOpen(1_000);
      small.keepOpen(200);
    });
    expect(small.latenciesMs.length + large.latenciesMs.length).toBeGreaterThan(5_900);
    expect(small.latenciesMs.length / large.latenciesMs.length).toBeGreaterThan(0.9);
    expect(small.credit! / large.credit!).toBeCloseTo(1, 0);
    expect(large.credit).toBeLessThan(200);
  });

  it('keeps the latency of a client with few requests low', () => {
    const node = new Node();
    const [loud, light] = [new Client(node), new Client(node)];
    node.run(3_000, () => {
      loud.keepOpen(1_000);
      if (node.nowMs % 10 === 0) light.send(1);
    });
    expect(Math.max(...light.latenciesMs)).toBeLessThan(30);
  });

  it('does not mistake the slow start of a burst for a slow disk', () => {
    const node = new Node();
    const [loud, light] = [new Client(node), new Client(node)];
    node.perMs = 1;
    node.baseMs = 60;
    loud.send(10);
    node.run(100);
    node.baseMs = 2;
    node.run(3_000, () => {
      loud.keepOpen(1_000);
      if (node.nowMs % 10 === 0) light.send(1);
    });
    expect(light.latenciesMs.at(-1)).toBeLessThan(25);
  });

  it('does not hold back a lone client whose requests delay each other by less than 100 ms', () => {
    const node = new Node();
    const client = new Client(node);
    node.run(2_000, () => client.keepOpen(150));
    expect(node.requests.queuedCount).toBe(0);
  });

  it("keeps a lone client's whole batch in flight when commits become slow", () => {
    const node = new Node();
    const client = new Client(node);
    node.perMs = 100;
    node.run(200, () => client.keepOpen(250));
    node.baseMs = 200;
    const before = client.latenciesMs.length;
    node.run(2_000, () => client.keepOpen(250));
    expect(client.latenciesMs.length - before).toBeGreaterThan(2_200);
  });

  it.each([
    [0, true],
    [1, false],
  ])('keeps the delay short for clients of other nodes if they write to partition %i: %s', (partition, isShort) => {
    const node = new Node();
    const client = new Client(node);
    node.sharedPartition = partition;
    node.run(3_000, () => client.keepOpen(1_000));
    const delayMs = (1_000 - node.requests.queuedCount) / node.perMs;
    expect(delayMs < 70).toBe(isShort);
  });

  it.each(['before', 'after'])(
    'raises its limit for the reads of a client that has written once %s its first read',
    (when) => {
      const node = new Node();
      const client = new Client(node);
      const get = { kind: 'get', key: keyIn(0), consistent: true } as const;
      node.perMs = 100;
      node.baseMs = 10;
      if (when === 'after') client.send(1, null, get);
      client.send(1);
      node.run(100);
      const sendWithinCredit = (): void =>
        client.send(Math.min(256, client.credit!) - client.source.open.size, null, get);
      node.run(2_000, sendWithinCredit);
      expect(client.credit).toBeGreaterThanOrEqual(256);
    },
  );

  it('starves no client among thousands of light ones', () => {
    const node = new Node();
    const clients = Array.from({ length: 1_000 }, () => new Client(node));
    node.run(2_000, () => clients.forEach((client) => client.keepOpen(1)));
    expect(Math.min(...clients.map(({ latenciesMs }) => latenciesMs.length))).toBeGreaterThanOrEqual(3);
  });

  it('passes a fleet in large batches, although its first slow responses bring the limit to its minimum (I29)', () => {
    const node = new Node();
    node.perMs = 100;
    node.baseMs = 300;
    const clients = Array.from({ length: 500 }, () => new Client(node));
    for (const client of clients) client.send(1);
    node.run(3_000);
    expect(clients.filter(({ latenciesMs }) => latenciesMs.length === 1)).toHaveLength(500);
  });

  it('rejects excess non-blocking requests early, keeps its throughput, and counts the rejections', () => {
    const node = new Node();
    const client = new Client(node);
    node.run(3_000, () => client.send(8, 1_000));
    expect(client.latenciesMs.length).toBeGreaterThan(5_900);
    expect(Math.max(...client.latenciesMs)).toBeLessThan(400);
    expect(client.source.open.size).toBeLessThan(1_000);
    expect(node.requests.rejections.get('node')).toBe(client.rejected);
    expect(node.started.length + client.rejected + node.requests.queuedCount).toBe(24_000);
  });

  it('serves a burst that fits its timeout, and passes on only the time that is left', () => {
    const node = new Node();
    const client = new Client(node);
    client.send(1_500, 1_000);
    node.run(1_000);
    expect([client.latenciesMs.length, client.rejected]).toEqual([1_500, 0]);
    expect(node.started.at(-1)?.timeoutMs).toBeLessThan(500);
  });

  it('rejects no blocking request, serves them in order, and leaves no timer running afterwards', () => {
    const node = new Node();
    const client = new Client(node);
    const keys = Array.from({ length: 3_000 }, (_, index) => `k${index}`).filter((key) => partitionOf(key, 2) === 0);
    for (const key of keys) client.send(1, null, set(key));
    node.run(4_000);
    expect(node.started.map(({ operation }) => 'key' in operation && operation.key)).toEqual(keys);
    expect([client.latenciesMs.length, node.requests.count, node.timerCount]).toEqual([keys.length, 0, 0]);
  });

  it('starts lease renewals and local reads immediately', () => {
    const node = new Node();
    const client = new Client(node);
    client.send(500);
    const before = node.started.length;
    client.send(1, null, { kind: 'leaseKeepAlive', key: keyIn(0), lease: 'l' });
    client.send(1, null, { kind: 'get', key: keyIn(0), consistent: false });
    expect(before).toBeLessThan(100);
    expect(node.started.slice(before).map(({ operation }) => operation.kind)).toEqual(['leaseKeepAlive', 'get']);
  });

  it('counts all HTTP requests of one caller as one client', () => {
    const node = new Node();
    for (let count = 0; count < 500; count++) node.requests.ask({ operation: set(), timeoutMs: null }, anyone);
    expect(node.started).toHaveLength(32);
  });

  it('never starts a request that was canceled while it waited', () => {
    const node = new Node();
    new Client(node).send(100);
    const client = new Client(node);
    client.send(20);
    const before = node.started.length;
    for (const { handle } of client.source.open.all()) node.requests.cancel(handle);
    node.run(1_000);
    expect(node.started.length).toBe(before + 100 - 32);
  });
});

describe('a partition without a quorum', () => {
  it("delays neither other partitions nor quorum-less writes, and does not exhaust the client's flow-control credit", () => {
    const node = new Node();
    node.isStuck = ({ operation }) =>
      'consistent' in operation && operation.consistent && 'key' in operation && operation.key === keyIn(0);
    const client = new Client(node);
    client.send(500);
    client.send(50, null, set(keyIn(1)));
    client.send(50, null, set(keyIn(0), false));
    node.run(100);
    expect(client.latenciesMs).toHaveLength(100);
    node.run(3_000);
    expect(client.credit).toBeGreaterThan(node.started.length - 100);
  });
});

describe('a node with a slow disk', () => {
  it.each([60, 130, 200])('does not mistake a delay of %i ms for load when it has two clients', (baseMs) => {
    const node = new Node();
    node.baseMs = baseMs;
    const clients = [new Client(node), new Client(node)];
    const run = (rounds: number) => {
      node.run(rounds * baseMs, () => clients.forEach((client) => client.keepOpen(50)));
      return clients.reduce((sum, { latenciesMs }) => sum + latenciesMs.length, 0);
    };
    const before = run(40);
    expect(run(10) - before).toBeGreaterThan(900);
  });

  it.each([130, 160, 200])('does not mistake a delay of %i ms for load', (baseMs) => {
    const node = new Node();
    node.baseMs = baseMs;
    const client = new Client(node);
    node.run(5_000, () => client.keepOpen(300));
    const before = client.latenciesMs.length;
    node.run(10 * baseMs, () => client.keepOpen(300));
    expect(client.latenciesMs.length - before).toBeGreaterThan(2_500);
  });
});

describe('requests that wait for other regions', () => {
  it('free their admission slots and flow-control credit as soon as the replica reports that they are waiting', () => {
    const node = new Node();
    node.isStuck = () => node.started.length <= 500;
    const client = new Client(node);
    client.send(501);
    let handle = 0;
    node.run(40, () => {
      while (handle < Math.min(500, node.started.length)) node.requests.park([{ handle: ++handle, isServed: true }]);
    });
    expect(client.latenciesMs).toHaveLength(1);
    expect(client.credit).toBeGreaterThan(500);
  });
});
