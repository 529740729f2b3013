import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { expect, onTestFinished } from 'vitest';
import { binOf, loadConnect, previousRelease } from '../../support/harness/builds.ts';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import type { Program } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';

/** Without this rest, the callers take the CPU that a restarting node needs. A node is down for many times as long. */
const restMs = 150;
const hour = { expiresInMs: 3_600_000 };

/**
 * One client for each node of a region, with all endpoints, which tolerates no failed call, and an agent. All but the last client
 * are of the previous release. In each round, a client writes and reads values of several types. Every second round needs no quorum.
 */
export class Callers {
  readonly #region: Region;
  /** The completed rounds of each client. */
  readonly #rounds: number[] = [];
  readonly #written: Record<string, string> = {};
  readonly #failures: string[] = [];
  readonly #loops: Promise<unknown>[] = [];
  readonly #clients: Client[] = [];
  readonly #agent: Program;
  /** The values that the agent was given, in order. */
  readonly #delivered: string[] = [];
  #isStopped = false;

  private constructor(region: Region, agent: Program) {
    this.#region = region;
    this.#agent = agent;
  }

  static async start(region: Region): Promise<Callers> {
    const urls = region.nodes.map(({ clientUrl }) => clientUrl);
    const flags = [
      '--prefix',
      'shop/',
      '--dir',
      'files',
      '--instance',
      'web',
      '--reload',
      'cat files/* >> loads || true',
    ];
    const options = { bin: await binOf(previousRelease), cwd: region.folder, env: { SKERRY_ENDPOINTS: urls.join() } };
    const callers = new Callers(region, killedAtEnd(startAgent(flags, options)));
    for (const index of urls.keys()) {
      const open = index < urls.length - 1 ? await loadConnect(previousRelease) : connect;
      const db = await open({ endpoints: [...urls.slice(index), ...urls.slice(0, index)] });
      onTestFinished(() => db.close());
      callers.#clients.push(db);
      callers.#rounds.push(0);
      const loop = callers.#loop(db, index);
      callers.#loops.push(loop.catch((error: unknown) => callers.#failures.push(`client ${index}: ${String(error)}`)));
    }
    await callers.progress();
    return callers;
  }

  /** Resolves once every client has completed a round of each kind that began after this call, and the agent has loaded a new value. */
  async progress(): Promise<void> {
    const wanted = this.#rounds.map((count) => count + 3);
    const hasAdvanced = (): boolean => this.#rounds.every((count, index) => count >= wanted[index]!);
    await until('every client to advance', () => this.#failures.length > 0 || hasAdvanced());
    expect(this.#failures).toEqual([]);
    await this.#deliver();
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
      for await (const { key, value = null } of db.entries('load/', { consistent: false })) found[key] = value;
      expect(found, node.name).toEqual(this.#written);
      expect((await db.counter('rounds').get({ consistent: false })).value, node.name).toBe(total);
      await this.#expectValues(db, total);
    }
  }

  /** The agent must load each value once, and must not reload because a node restarts. */
  async #deliver(): Promise<void> {
    const value = `${this.#delivered.length}\n`;
    await this.#clients[0]?.set('shop/step', value);
    this.#delivered.push(value);
    const file = join(this.#region.folder, 'loads');
    const loads = (): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');
    await this.#agent.until('the reload', () => loads().endsWith(value));
    expect(loads()).toBe(this.#delivered.join(''));
  }

  async #expectValues(db: Client, total: bigint): Promise<void> {
    const local = { consistent: false };
    expect(await db.map('progress').get(local)).toMatchObject({
      value: Object.fromEntries(this.#rounds.entries()),
      expiresAtMs: expect.any(Number) as number,
    });
    expect((await db.counter('sales').get(local)).value).toBe(total);
    expect((await db.document('notes').get(local)).value).toEqual(Object.fromEntries(this.#rounds.entries()));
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
      await useValueFeatures(db, index, round);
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
    db.document('notes').change((draft) => void (draft[index] = round)),
    db.set(`global/${index}`, `${round}`, { regions: 'global' }),
    db.txn({
      then: [
        { counter: 'sales', add: 1 },
        { set: `brief/order/${index}`, value: 'paid', ...brief },
      ],
    }),
  ]);
  for (const response of responses) expect(response).toMatchObject({ valid: true });
}
