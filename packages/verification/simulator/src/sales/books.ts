/* The keys of the shop, and the checks of their values. */
import { utf8Decode } from '@skerry/base';
import { parseFields } from '@skerry/protocol';
import type { ValueView } from '@skerry/replica';
import type { RunViolation } from '../violation.ts';

export const prefix = 'sales/';
export const keys = {
  /** A bounded counter. */
  stock: 'sales/stock',
  /** Counters of the amount that was sold, and of the sales that ran `else`. */
  sold: 'sales/sold',
  missed: 'sales/missed',
  /** A set of the keys of all orders, and a map with a field for each. */
  paid: 'sales/paid',
  amounts: 'sales/amounts',
  /** Registers that hold the amount of a sale or a delivery. */
  order: (number: number): string => `${prefix}order/${number}`,
  delivery: (number: number): string => `${prefix}delivery/${number}`,
} as const;

/** A sale or a delivery, as its caller saw it. `missed` means that the share was short. */
export interface Trade {
  readonly key: string;
  readonly amount: number;
  outcome: 'unknown' | 'applied' | 'missed' | 'noEffect';
}

interface Entry {
  readonly key: string;
  readonly value: Uint8Array | null;
  readonly view?: ValueView;
}

export function sumOf(trades: readonly Pick<Trade, 'amount'>[]): number {
  return trades.reduce((sum, { amount }) => sum + amount, 0);
}

/** The values that a region has shown at one time. */
export class Books {
  readonly #region: string;
  readonly #entries: ReadonlyMap<string, Entry>;

  constructor(region: string, entries: readonly Entry[]) {
    this.#region = region;
    this.#entries = new Map(entries.map((entry) => [entry.key, entry]));
  }

  has({ key }: Trade): boolean {
    return this.#entries.get(key)?.value != null;
  }

  totalOf(key: string): number {
    const view = this.#entries.get(key)?.view;
    return view !== undefined && 'total' in view ? Number(view.total) : 0;
  }

  /** Checks that the region shows all steps of each sale, or none. */
  checkAtomicity(sales: readonly Trade[]): RunViolation[] {
    const orders = sales.filter((sale) => this.has(sale));
    const [ordered, sold] = [sumOf(orders), this.totalOf(keys.sold)];
    const problems = ordered === sold ? [] : [`orders of ${ordered} items, but a counter of ${sold}`];
    for (const key of [keys.paid, keys.amounts]) {
      const names = this.#namesIn(key);
      const partial = sales.find((sale) => this.has(sale) !== names.includes(sale.key));
      if (partial === undefined) continue;
      problems.push(
        this.has(partial) ? `${partial.key} without its entry in ${key}` : `an entry in ${key} without ${partial.key}`,
      );
    }
    return this.#violations('atomicity', problems);
  }

  /** Checks the final values of a cluster that has lost no write. */
  checkBalance(sales: readonly Trade[], deliveries: readonly Trade[]): RunViolation[] {
    const problems = [...sales, ...deliveries]
      .filter((trade) => trade.outcome !== 'unknown' && this.has(trade) !== (trade.outcome === 'applied'))
      .map((trade) => `${this.has(trade) ? '' : 'no '}${trade.key}, although its outcome was ${trade.outcome}`);
    const [ordered, delivered] = [sales, deliveries].map((all) => sumOf(all.filter((trade) => this.has(trade))));
    const left = this.totalOf(keys.stock);
    if (left < 0 || left !== (delivered as number) - (ordered as number))
      problems.push(`a stock of ${left}, after deliveries of ${delivered} and orders of ${ordered}`);
    const missed = this.totalOf(keys.missed);
    const least = sales.filter(({ outcome }) => outcome === 'missed').length;
    const most = least + sales.filter((sale) => sale.outcome === 'unknown' && !this.has(sale)).length;
    if (missed < least || missed > most) problems.push(`${missed} missed sales, not ${least} to ${most}`);
    return [...this.checkAtomicity(sales), ...this.#violations('stock', problems)];
  }

  #namesIn(key: string): readonly (string | null)[] {
    const view = this.#entries.get(key)?.view;
    if (view?.type === 'map') return Object.keys(parseFields(view.fields));
    return view?.type === 'set' ? view.elements.map((element) => utf8Decode(element)) : [];
  }

  #violations(invariant: string, problems: readonly string[]): RunViolation[] {
    return problems.map((problem) => ({ invariant, message: `${this.#region} shows ${problem}` }));
  }
}
