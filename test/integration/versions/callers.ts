import { connect, type Client } from '@skerry/client';
import { expect, onTestFinished } from 'vitest';
import { loadConnect, previousRelease } from '../../support/harness/builds.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';

/** Without this rest, the callers take the CPU that a restarting node needs. A node is down for many times as long. */
const restMs = 150;
const hour = { expiresInMs: 3_600_000 };

interface CallersOptions {
  /** If true, each round also uses the deadlines, maps and typed steps of cluster version 0.7. */
  readonly hasValueFeatures: boolean;
}

/**
 * One client for each node of a region, with all endpoints, which tolerates no failed call. The first is of the previous release.
 * In each round, a client writes a new key, reads it, and increments a counter. Every second round needs no quorum.
 */
export class Callers {
  readonly #region: Region;
  readonly #options: CallersOptions;
  /** The completed rounds of each client. */
  readonly #rounds: number[] = [];
  readonly #written: Record<string, string> = {};
  readonly #failures: string[] = [];
  readonly #loops: Promise<unknown>[] = [];
  #isStopped = false;

  private constructor(region: Region, options: CallersOptions) {
    this.#region = region;
    this.#options = options;
  }

  static async start(region: Region, options: CallersOptions): Promise<Callers> {
    const callers = new Callers(region, options);
    const urls = region.nodes.map(({ clientUrl }) => clientUrl);
    for (const index of urls.keys()) {
      const open = index === 0 ? await loadConnect(previousRelease) : connect;
      const db = await open({ endpoints: [...urls.slice(index), ...urls.slice(0, index)] });
      onTestFinished(() => db.close());
      callers.#rounds.push(0);
      const loop = callers.#loop(db, index);
      callers.#loops.push(loop.catch((error: unknown) => callers.#failures.push(`client ${index}: ${String(error)}`)));
    }
    await callers.progress();
    return callers;
  }

  /** Resolves once every client has completed a round of each kind that began after this call. */
  async progress(): Promise<void> {
    const wanted = this.#rounds.map((count) => count + 3);
    const hasAdvanced = (): boolean => this.#rounds.every((count, index) => count >= wanted[index]!);
    await until('every client to advance', () => this.#failures.length > 0 || hasAdvanced());
    expect(this.#failures).toEqual([]);
  }

  /** Stops the clients, and checks that every node has each acknowledged write exactly once. */
  async finish(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    expect(this.#failures).toEqual([]);
    await this.#region.settled();
    const total = BigInt(this.#rounds.reduce((sum, count) => sum + count));
    for (const node of this.#region.nodes) {
      const db = await this.#region.pinned(node);
      const found: Record<string, string | null> = {};
      for await (const { key, value } of db.entries('load/', { consistent: false })) found[key] = value;
      expect(found, node.name).toEqual(this.#written);
      expect((await db.counter('rounds').get({ consistent: false })).value, node.name).toBe(total);
      if (this.#options.hasValueFeatures) await this.#expectValues(db, total);
    }
  }

  async #expectValues(db: Client, total: bigint): Promise<void> {
    const local = { consistent: false };
    expect(await db.map('progress').get(local)).toMatchObject({
      value: Object.fromEntries(this.#rounds.entries()),
      expiresAtMs: expect.any(Number) as number,
    });
    expect((await db.counter('sales').get(local)).value).toBe(total);
    await expect.poll(async () => (await db.list('brief/', local)).entries, { timeout: 30_000 }).toEqual([]);
  }

  async #loop(db: Client, index: number): Promise<void> {
    for (let round = 1; !this.#isStopped; round++) {
      const [key, value, options] = [`load/${index}/${round}`, `${round}`, { consistent: round % 2 === 0 }];
      expect(await db.set(key, value, options)).toMatchObject({ valid: true });
      this.#written[key] = value;
      const read = await db.get(key, options);
      // A quorum-less write may still be on a node that is down, and the response then says so (I13).
      if (read.behind !== true) expect(read).toMatchObject({ valid: true, value });
      expect(await db.counter('rounds').add(1, options)).toMatchObject({ valid: true });
      if (this.#options.hasValueFeatures) await useValueFeatures(db, index, round);
      this.#rounds[index] = round;
      await pause(restMs);
    }
  }
}

/** The keys under `brief/` expire while nodes of both releases run, and some updates find their map expired. */
async function useValueFeatures(db: Client, index: number, round: number): Promise<void> {
  const consistent = round % 2 === 0;
  const brief = { expiresInMs: round % 4 < 2 ? 1 : 500 };
  const responses = await Promise.all([
    db.map('progress').update({ [index]: round }, hour),
    db.set(`brief/session/${index}/${round}`, 'open', { ...brief, consistent }),
    db.map(`brief/cart/${index}`).update({ [round % 8]: round }, { ...brief, consistent }),
    db.map('brief/shared').update({ [index]: round }, { ...brief, regions: 'majority' }),
    db.txn({
      then: [
        { counter: 'sales', add: 1 },
        { set: `brief/order/${index}`, value: 'paid', ...brief },
      ],
    }),
  ]);
  for (const response of responses) expect(response).toMatchObject({ valid: true });
}
