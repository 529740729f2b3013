/* Compares the copies of local watchers with local listings, under random writes and faults. */
import { assertPresent, nodeId, randomPick, SeededRandom, utf8Decode } from '@skerry/base';
import { connectWith, type Client, type WatchedChange } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

const local = { consistent: false } as const;
type Change = Pick<WatchedChange<string | Uint8Array>, 'key' | 'value' | 'view'>;

function textOf({ value, view }: Change): string | null {
  if (view?.type === 'counter') return String(view.total);
  return value instanceof Uint8Array ? utf8Decode(value) : (value ?? null);
}

function copyOf(
  watch: AsyncIterable<{ events: readonly Change[]; resetBegins?: true; isState?: boolean }>,
): Map<string, string> {
  const copy = new Map<string, string>();
  void (async () => {
    for await (const { events, resetBegins, isState } of watch) {
      if (resetBegins ?? isState) copy.clear();
      for (const event of events) {
        const text = textOf(event);
        if (text === null) copy.delete(event.key);
        else copy.set(event.key, text);
      }
    }
  })().catch((error: unknown) => expect(error).toMatchObject({ code: 'CLOSED' }));
  return copy;
}

test.for([1, 2, 3, 4, 5, 6])(
  'a local watcher holds what a local listing of its node returns (seed %i)',
  async (seed) => {
    const random = new SeededRandom(seed);
    const pick = <T>(items: readonly T[]): T => randomPick(random, items);
    const timing = { tickMs: 100, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 };
    const cluster = await startVirtualCluster({ regions: { eu: 3 }, partitions: 1 + (seed % 2), timing, seed });
    onTestFinished(() => cluster.close());
    const { network } = assertPresent(cluster.regions[0], 'a region');
    const nodes = cluster.nodes('eu').map(nodeId);
    const watchers: { db: Client; copies: Map<string, string>[] }[] = [];
    for (const node of nodes) {
      const options = { endpoints: [`ws://${node}/client`], discover: false };
      const db = await cluster.finish(connectWith(cluster.host('eu'), options));
      const plain = db.watch('app/', { prefix: true, cursor: '', ...local });
      watchers.push({ db, copies: [plain, db.watchWhole(['app/'], { prefix: true, ...local })].map(copyOf) });
    }
    await cluster.advance(500);
    const writes: ((db: Client, at: number) => Promise<unknown>)[] = [
      (db, at) => db.set(`app/${at % 4}`, String(at), local),
      (db, at) => db.set(`app/${at % 4}`, String(at), { ...local, expiresAtMs: cluster.wallMs + 1_500 }),
      (db, at) => db.set(`app/${at % 4}`, String(at), { blocking: false, timeoutMs: 50 }),
      (db, at) => db.delete(`app/${at % 4}`, local),
      (db) => db.counter('app/count').add(1, local),
      (db) => db.delete('app/count', local),
    ];
    const faults: (() => void)[] = [
      () => network.healAll(),
      () => {
        const node = pick(nodes);
        for (const other of nodes.filter((one) => one !== node)) {
          network.cut(node, other);
          network.cut(other, node);
        }
      },
    ];
    for (let round = 0; round < 25; round++) {
      pick(faults)();
      for (let at = 0; at < 5; at++) await cluster.finish(pick(writes)(pick(watchers).db, 5 * round + at));
      await cluster.advance(pick([0, 300]));
      for (let at = 0; at < 2; at++) await cluster.finish(pick(writes)(pick(watchers).db, round + at));
      // Every deadline passes, and promotions that can end do so.
      await cluster.advance(4_000);
      for (const { db, copies } of watchers) {
        const { entries } = await cluster.finish(db.list('app/', local));
        const listed = Object.fromEntries(entries.map((entry) => [entry.key, textOf(entry)]));
        expect(copies.map(Object.fromEntries), `round ${round} at ${db.connection?.node}`).toEqual([listed, listed]);
      }
    }
  },
);
