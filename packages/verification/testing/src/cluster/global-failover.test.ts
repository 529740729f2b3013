import { beforeEach, expect, test } from 'vitest';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const global = { regions: 'global' } as const;
const dayMs = 86_400_000;

let cluster: VirtualCluster;
beforeEach(async () => {
  cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 }, latencyMs: 40 });
  return () => cluster.close();
});

// The write needs about 240 ms, so these times cover each of its steps.
test.each([0, 30, 70, 110, 150, 190, 230])(
  'a blocking global swap is applied once if its home region is destroyed after %i ms',
  async (afterMs) => {
    const db = await cluster.connect('eu', { failover: false });
    await cluster.finish((await cluster.connect('us')).set('name', 'free', global));
    const swapping = db.swap('name', 'ana', 'free', global);
    await cluster.advance(afterMs);
    cluster.destroy('eu');
    const { outcome, version } = await cluster.finish(swapping);
    expect(outcome).toBe('applied');
    expect(await cluster.finish(db.get('name', global))).toMatchObject({ value: 'ana', version });
  },
);

test("a client stamps its global writes with its region's clock", async () => {
  const db = await cluster.connect('eu');
  cluster.moveClock(3 * dayMs);
  await cluster.advance(2_000);
  cluster.cut('eu');
  const startMs = cluster.wallMs;
  const writing = db.set('name', 'ana', { ...global, blocking: false });
  await cluster.advance(1);
  cluster.disconnect(db);
  const { ticket = '' } = await cluster.finish(writing);
  expect(Number.parseInt(ticket.slice('global:'.length).slice(0, 12), 16)).toBe(startMs);
});
