import { randomChance, randomInt } from '@skerry/base';
import { SkerryError, type Client } from '@skerry/client';
import type { RunViolation } from '../violation.ts';
import type { User } from './user.ts';

/** The bounded counter that all users of all regions share. */
export const stockKey = 'stock';
const deliveryMax = 40;
const soldMax = 3;

/**
 * Models a bounded counter as a stock, and tracks the deliveries and sales that its users were told about. Under any
 * fault, users must not sell more than was delivered. At the end, the counter must equal the remainder, unless a region
 * lost its share with its disks.
 */
export class Stock {
  /** The amount in acknowledged deliveries, and the amount in all deliveries that may have been applied. */
  #delivered = 0;
  #deliveredPerhaps = 0;
  /** The same two amounts for sales. */
  #sold = 0;
  #soldPerhaps = 0;
  #refused = 0;
  readonly violations: RunViolation[] = [];

  /** Makes one delivery or one sale. */
  async trade(user: User): Promise<void> {
    const counter = user.db.boundedCounter(stockKey);
    const isDelivery = this.#deliveredPerhaps === 0 || randomChance(user.random, 0.08);
    const amount = randomInt(user.random, 1, isDelivery ? deliveryMax : soldMax);
    if (isDelivery) {
      this.#deliveredPerhaps += amount;
      const answer = await told(() => counter.add(amount));
      if (answer === 'applied') this.#delivered += amount;
      else if (answer === 'never') this.#deliveredPerhaps -= amount;
      return;
    }
    this.#soldPerhaps += amount;
    const answer = await told(() => counter.take(amount));
    if (answer === 'applied') this.#sold += amount;
    else if (answer !== 'perhaps') this.#soldPerhaps -= amount;
    if (answer === 'refused') this.#refused++;
    if (this.#sold > this.#deliveredPerhaps && this.violations.length === 0)
      this.#say(`sold ${this.#sold}, but at most ${this.#deliveredPerhaps} were delivered`);
  }

  get wasSoldOut(): boolean {
    return this.#refused > 0 && this.#sold > 0;
  }

  /** Checks the remaining stock after the cluster has converged. `isWhole` means that no disk was lost. */
  async finish(db: Client, { isWhole }: { readonly isWhole: boolean }): Promise<void> {
    if (this.#deliveredPerhaps === 0) return;
    const { value } = await db.boundedCounter(stockKey).get();
    const left = Number(value?.total ?? 0);
    const most = this.#deliveredPerhaps - this.#sold;
    const least = isWhole ? this.#delivered - this.#soldPerhaps : 0;
    if (left < 0 || left > most || left < least)
      this.#say(`${left} are left, not ${least} to ${most}: ${this.#delivered} were delivered, ${this.#sold} sold`);
  }

  #say(message: string): void {
    this.violations.push({ invariant: 'stock', message });
  }
}

async function told(call: () => ReturnType<ReturnType<Client['boundedCounter']>['take']>): Promise<string> {
  try {
    const { outcome } = await call();
    return outcome ?? 'perhaps';
  } catch (error) {
    if (!(error instanceof SkerryError)) throw error;
    return error.definite ? 'never' : 'perhaps';
  }
}
