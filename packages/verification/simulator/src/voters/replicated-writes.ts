import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { CallOptions, Client, RegionCount } from '@skerry/client';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';

interface Acknowledged {
  readonly key: string;
  readonly regions: RegionCount;
  readonly replicatedTo: readonly string[];
  readonly atMs: number;
}

/** Writes that wait for other regions, and reads that must see them (I19). Each key is written once and never deleted. */
export class ReplicatedWrites {
  readonly violations: RunViolation[] = [];
  readonly #system: System;
  /**
   * The values of the `regions` option to use. Numeric counts guarantee overlapping reads and writes only while the
   * voters do not change.
   */
  readonly #counts: readonly RegionCount[];
  #acknowledged: Acknowledged[] = [];
  #nextKey = 1;

  constructor(system: System, { isStable }: { readonly isStable: boolean }) {
    this.#system = system;
    const numbers = isStable ? system.worlds.map(({ index }) => index + 1) : [];
    this.#counts = ['majority', 'majority', 'majority', 'all', ...numbers];
  }

  /** Forgets the earlier writes. Call it when an operator forces the voter set, which voids their guarantee. */
  forget(): void {
    this.#acknowledged = [];
  }

  /** Makes one call. */
  async step(db: Client, random: SeededRandom): Promise<void> {
    const regions = randomPick(random, this.#counts);
    const options = { regions, blocking: false, timeoutMs: randomPick(random, [300, 1_000, 3_000]) };
    const isWrite = randomChance(random, 0.5);
    if (isWrite) await this.#write(db, options, randomInt(random, 0, 5));
    else if (randomChance(random, 0.5)) await this.readAll(db, options);
    else await this.#readLatest(db, options, random);
  }

  /** Returns false if the read timed out. */
  async readAll(db: Client, options: CallOptions & { readonly regions: RegionCount }): Promise<boolean> {
    const expected = this.#visibleTo(options.regions);
    const page = await db.list('majority/w', { ...options, keysOnly: true, limit: 1_000, catchUpMs: 0 });
    if (page.timeout) return false;
    const keys = new Set(page.entries.map(({ key }) => key));
    const missing = expected.find(({ key }) => !keys.has(key));
    this.#checked(missing, `a listing of ${options.regions} regions in ${page.region}`);
    return true;
  }

  async #readLatest(
    db: Client,
    options: CallOptions & { readonly regions: RegionCount },
    random: SeededRandom,
  ): Promise<void> {
    const write = this.#visibleTo(options.regions).at(-1);
    if (write === undefined) return;
    // A swap that expects no key must be refused, in either scope.
    const isSwap = randomChance(random, 0.3);
    const scope = this.#nextKey % 2 === 0 ? 'region' : undefined;
    const response = await (isSwap
      ? db.swap(write.key, 'v', null, { ...options, scope })
      : db.get(write.key, { ...options, catchUpMs: 0 }));
    if (response.timeout && response.outcome !== 'applied') return;
    const isMissing = isSwap ? response.outcome === 'applied' : response.value === null;
    const call = `a ${isSwap ? 'swap' : 'get'} of ${options.regions} regions in ${response.region}`;
    this.#checked(isMissing ? write : undefined, call);
  }

  async #write(db: Client, options: CallOptions & { readonly regions: RegionCount }, style: number): Promise<void> {
    const keys = Array.from({ length: style === 0 ? 3 : 1 }, () => `majority/w${this.#nextKey++}`);
    const key = keys[0] as string;
    let result: { readonly valid: boolean; readonly replicatedTo?: readonly string[] };
    if (style === 0) result = await db.txn({ then: keys.map((one) => ({ set: one, value: 'v' })) }, options);
    else if (style === 1) {
      const { receipt } = await db.set(key, 'v', { consistent: false, blocking: false });
      if (receipt === undefined) return;
      const { state, timeout, ...rest } = await db.receipt(receipt).wait(options);
      result = { ...rest, valid: state === 'promoted' && timeout !== true };
    } else if (style === 2) {
      if (!(await db.set(key, 'v', { blocking: false, consistent: this.#nextKey % 2 === 0 })).valid) return;
      result = await db.replicated(options);
    } else result = await db.set(key, 'v', options);
    if (!result.valid) return;
    const { queue, trace } = this.#system;
    const { replicatedTo = [] } = result;
    trace.line(`${keys.join(' ')} acknowledged by ${replicatedTo.join(' ')}`);
    for (const one of keys)
      this.#acknowledged.push({ key: one, regions: options.regions, replicatedTo, atMs: queue.nowMs });
  }

  #visibleTo(regions: RegionCount): Acknowledged[] {
    const { length } = this.#system.worlds;
    const size = (count: RegionCount): number =>
      count === 'reachable' ? 0 : count === 'all' ? length : count === 'majority' ? Math.floor(length / 2) + 1 : count;
    return this.#acknowledged.filter((write) => size(write.regions) + size(regions) > length);
  }

  #checked(missing: Acknowledged | undefined, call: string): void {
    const { sometimes, queue } = this.#system;
    sometimes.saw('read of several regions checked');
    if (missing === undefined) return;
    const { key, regions, replicatedTo, atMs } = missing;
    this.violations.push({
      invariant: 'I19',
      message: `${call} at ${Math.round(queue.nowMs)} ms missed ${key}, which ${regions} regions (${replicatedTo.join(', ')}) acknowledged at ${Math.round(atMs)} ms`,
    });
  }
}
