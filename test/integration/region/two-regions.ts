import { connect, type Client, type ConnectOptions } from '@skerry/client';
import { vi } from 'vitest';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';

const partitions = 4;

/** Two regions of real nodes in this process. Sessions write in `east`, and read at the first node of `west`. */
export class TwoRegions {
  readonly east: TestRegion;
  readonly west: TestRegion;
  readonly #clients: Client[] = [];

  private constructor(east: TestRegion, west: TestRegion) {
    this.east = east;
    this.west = west;
  }

  /** With `isPlaced`, `west` has two nodes and one replica of each partition, so each node forwards some requests. */
  static async start(isPlaced: boolean): Promise<TwoRegions> {
    const east = await TestRegion.plan(['e1'], { region: 'east', partitions });
    const west = await TestRegion.plan(isPlaced ? ['w1', 'w2'] : ['w1'], {
      region: 'west',
      partitions,
      replication: isPlaced ? 1 : 0,
    });
    const start = async (region: TestRegion, other: TestRegion, name: string): Promise<void> => {
      const regions = [{ region: name, urls: other.nodes.map(({ ports }) => `ws://127.0.0.1:${ports[1]}`) }];
      await region.found(Object.fromEntries(region.nodes.map((node) => [node.name, { regions }])));
      await region.ready();
    };
    await Promise.all([start(east, west, 'west'), start(west, east, 'east')]);
    const both = new TwoRegions(east, west);
    await vi.waitUntil(async () => (await west.readiness('w1', 'synced')).status === 200, 30_000);
    if (isPlaced) await both.untilPlaced(partitions);
    return both;
  }

  /** The voters of each partition of `west`. */
  get voters(): (readonly string[])[] {
    return (
      this.west
        .running()[0]
        ?.server.status()
        .partitions.map(({ voters }) => voters) ?? []
    );
  }

  async untilPlaced(count: number): Promise<void> {
    const isPlaced = (): boolean => {
      const placed = this.voters.slice(1);
      return placed.length === count - 1 && placed.every(({ length }) => length === 1) && placed.flat().includes('w2');
    };
    await vi.waitUntil(isPlaced, 30_000);
  }

  url(region: 'east' | 'west'): string {
    return `ws://127.0.0.1:${this[region].nodes[0]?.ports[0]}`;
  }

  /** The client stays on the region's first node. */
  async client(region: 'east' | 'west', options: Partial<ConnectOptions> = {}, open = connect): Promise<Client> {
    const db = await open({ endpoints: [this.url(region)], discover: false, ...options });
    this.#clients.push(db);
    return db;
  }

  async link(action: 'cut' | 'heal'): Promise<void> {
    for (const { name } of this.west.nodes) await this.west.adminPost(name, `/chaos/${action}`, { regions: ['east'] });
    await this.east.adminPost('e1', `/chaos/${action}`, { regions: ['west'] });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clients.map((db) => db.close()));
    await Promise.all([this.east.stop(), this.west.stop()]);
  }
}
