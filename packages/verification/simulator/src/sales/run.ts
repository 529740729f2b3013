import { randomInt, randomPick } from '@skerry/base';
import type { Run, Workload } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { keys } from './books.ts';
import type { SalesPlan } from './plan.ts';
import { Shop } from './shop.ts';

const finishMsMax = 90_000;
const retryMs = 200;
const saleMax = 4;
const auditPauseMsMax = 300;

/**
 * The `--sales` workload. Every region sells from one stock, and reads its books in transactions meanwhile. After the faults, one region
 * sells all that is left, and the books of all regions must balance.
 */
export class SalesRun implements Workload {
  readonly violations: readonly RunViolation[];
  readonly #run: Run;
  readonly #plan: SalesPlan;
  readonly #shop: Shop;
  readonly #tasks: Set<{ readonly world: World }> = new Set();
  #isSelling = true;

  constructor(run: Run, plan: SalesPlan) {
    this.#run = run;
    this.#plan = plan;
    this.#shop = new Shop(run.random);
    this.violations = this.#shop.violations;
  }

  get callCount(): number {
    return this.#shop.requests.count;
  }

  async play(): Promise<void> {
    const { system, random } = this.#run;
    const { activeMs, deliveries, gatherCount, sellersPerRegion } = this.#plan;
    const somewhere = (delayMs: number, call: (world: World) => Promise<unknown>): void =>
      this.#spawn(randomPick(random, system.worlds), (world) => sleep(system, delayMs).then(() => call(world)));
    await sleep(system, system.plan.calmMs ?? 0);
    somewhere(0, (world) => this.#deliver(world, deliveries[0] ?? 1));
    for (const amount of deliveries.slice(1))
      somewhere(randomInt(random, 0, activeMs), (world) => this.#deliver(world, amount));
    for (let left = gatherCount; left > 0; left--)
      somewhere(randomInt(random, 0, activeMs), (world) => this.#shop.gather(world, randomInt(random, 5, 30)));
    for (const world of system.worlds) {
      for (let left = sellersPerRegion; left > 0; left--) this.#spawn(world, () => this.#keepSelling(world));
      this.#spawn(world, () => this.#keepAuditing(world));
    }
    await sleep(system, activeMs);
    this.#isSelling = false;
  }

  async finish(): Promise<void> {
    if (!(await this.#untilIdle('calls are open'))) return;
    this.#spawn(randomPick(this.#run.random, this.#run.system.worlds), (world) => this.#sellOut(world));
    await this.#untilIdle('a region cannot sell the remaining stock');
  }

  async verify(): Promise<void> {
    if (this.#hasLostRegion || this.#tasks.size > 0) return;
    const shop = this.#shop;
    for (const world of this.#run.system.worlds)
      shop.violations.push(...(await shop.list(world)).checkBalance(shop.sales, shop.deliveries));
    this.#run.system.sometimes.saw('books balanced');
  }

  /** A lost region takes acknowledged sales and its share with it. */
  get #hasLostRegion(): boolean {
    return this.#run.system.worlds.some(({ isGone, firstLife }) => isGone || firstLife !== null);
  }

  async #deliver(world: World, amount: number): Promise<void> {
    while ((await this.#shop.deliver(world, amount)).outcome === 'noEffect' && this.#isSelling)
      await sleep(this.#run.system, retryMs);
  }

  async #keepSelling(world: World): Promise<void> {
    const { system, random } = this.#run;
    const { activeMs, orderCount, sellersPerRegion } = this.#plan;
    const meanPauseMs = Math.ceil((activeMs * sellersPerRegion * system.worlds.length) / orderCount);
    for (;;) {
      await sleep(system, randomInt(random, 0, 2 * meanPauseMs));
      if (!this.#isSelling || this.#shop.sales.length >= orderCount) return;
      await this.#shop.sell(world, randomInt(random, 1, saleMax));
    }
  }

  async #keepAuditing(world: World): Promise<void> {
    const { system, random } = this.#run;
    const { orderCount } = this.#plan;
    const shop = this.#shop;
    while (this.#isSelling) {
      const books = await shop.audit(world, orderCount);
      // Anti-entropy copies keys and not transactions, and an eviction or a loss can separate the parts of one.
      if (books !== null && !world.inParts.has(world.region) && system.evicted.size === 0 && !this.#hasLostRegion) {
        shop.violations.push(...books.checkAtomicity(shop.sales));
        if (books.totalOf(keys.sold) > 0) system.sometimes.saw('orders audited');
      }
      await sleep(system, randomInt(random, 0, auditPauseMsMax));
    }
  }

  /** Only the short sales request the shares of the other regions. */
  async #sellOut(world: World): Promise<void> {
    const { system } = this.#run;
    while (!this.#hasLostRegion) {
      const left = (await this.#shop.audit(world, 0))?.totalOf(keys.stock);
      if (left !== undefined && left <= 0) return;
      if (left !== undefined && (await this.#shop.sell(world, left)).outcome === 'applied')
        return system.sometimes.saw('remaining stock sold');
      await sleep(system, retryMs);
    }
  }

  #spawn(world: World, run: (world: World) => Promise<unknown>): void {
    const task = { world };
    this.#tasks.add(task);
    void run(world)
      .catch((error: unknown) => this.#shop.fail('crash', (error instanceof Error && error.stack) || String(error)))
      .finally(() => this.#tasks.delete(task));
  }

  async #untilIdle(problem: string): Promise<boolean> {
    const isIdle = await until(
      this.#run.system,
      () => [...this.#tasks].every(({ world }) => world.isGone),
      finishMsMax,
    );
    if (!isIdle) this.#shop.fail('liveness', `${problem} after ${finishMsMax} ms without faults`);
    return isIdle;
  }
}
