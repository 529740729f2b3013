import { randomChance, randomInt, randomShuffle, utf8Encode, type SeededRandom } from '@skerry/base';
import type { Answer, Compare, ListEntry, Operation, TxnOperation, ValueChange } from '@skerry/replica';
import { Requests } from '../clients/requests.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { Books, keys, prefix, sumOf, type Trade } from './books.ts';

type TxnAnswer = Extract<Answer, { readonly kind: 'txn' }>;

interface Steps {
  readonly compares?: readonly Compare[];
  readonly then: readonly TxnOperation[];
  readonly otherwise?: readonly TxnOperation[];
}

const reads: readonly TxnOperation[] = [
  { kind: 'read', key: keys.stock, type: 'boundedCounter' },
  { kind: 'read', key: keys.sold, type: 'counter' },
  { kind: 'read', key: keys.paid, type: 'set' },
  { kind: 'read', key: keys.amounts, type: 'map' },
];

/** Makes the calls of `--sales`, and records their outcomes. */
export class Shop {
  readonly violations: RunViolation[] = [];
  readonly requests: Requests;
  readonly sales: Trade[] = [];
  readonly deliveries: Trade[] = [];
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
    this.requests = new Requests(random, (message) => this.fail('anomaly', message));
  }

  fail(invariant: string, message: string): void {
    this.violations.push({ invariant, message });
  }

  async deliver(world: World, amount: number): Promise<Trade> {
    const trade: Trade = { key: keys.delivery(this.deliveries.length), amount, outcome: 'unknown' };
    this.deliveries.push(trade);
    const then = [update(keys.stock, { type: 'boundedCounter', action: 'add', amount }), record(trade)];
    const end = await this.#transact(world, { then });
    trade.outcome = typeof end === 'string' ? end : 'applied';
    return trade;
  }

  /** Half of the sales have no condition, because a condition would hide a retry that takes effect again. */
  async sell(world: World, amount: number): Promise<Trade> {
    const random = this.#random;
    const trade: Trade = { key: keys.order(this.sales.length), amount, outcome: 'unknown' };
    this.sales.push(trade);
    const parts = amount > 1 && randomChance(random, 0.3) ? [1, amount - 1] : [amount];
    const then = randomShuffle(random, [
      ...parts.map((part) => update(keys.stock, { type: 'boundedCounter', action: 'take', amount: part })),
      ...parts.map((part) => update(keys.sold, { type: 'counter', action: 'add', amount: part })),
      update(keys.paid, { type: 'set', action: 'add', element: utf8Encode(trade.key) }),
      update(keys.amounts, {
        type: 'map',
        action: 'update',
        fields: utf8Encode(JSON.stringify({ [trade.key]: amount })),
      }),
      record(trade),
    ]);
    const compares = randomChance(random, 0.5) ? [{ kind: 'value', key: trade.key, equals: null } as const] : [];
    const otherwise = [update(keys.missed, { type: 'counter', action: 'add', amount: 1 })];
    const end = await this.#transact(world, { compares, then, otherwise });
    trade.outcome = typeof end === 'string' ? end : end.succeeded ? 'applied' : 'missed';
    if (typeof end !== 'string') this.#checkSale(world, trade, end);
    return trade;
  }

  async gather(world: World, amount: number): Promise<void> {
    const change = { type: 'boundedCounter', action: 'gather', amount } as const;
    await this.requests.write({ world }, keys.stock, { kind: 'update', key: keys.stock, change, consistent: true });
  }

  /** Reads the merged values and the first `orderCount` orders in one transaction. Null if that failed. */
  async audit(world: World, orderCount: number): Promise<Books | null> {
    const orders = Array.from({ length: orderCount }, (_, at): TxnOperation => ({ kind: 'get', key: keys.order(at) }));
    const end = await this.#transact(world, { then: [...reads, ...orders] });
    return typeof end === 'string' ? null : new Books(world.region, end.results);
  }

  /** Lists all keys. A listing is no snapshot, so nothing may change meanwhile. */
  async list(world: World): Promise<Books> {
    const entries: ListEntry[] = [];
    for (let after: string | null = ''; after !== null;) {
      const operation: Operation = { kind: 'list', prefix, after, limit: 100, consistent: true, keysOnly: false };
      const answer: Answer | undefined = (await this.requests.read({ world }, operation))?.answer;
      if (answer?.kind !== 'list') throw new Error(`a listing has returned ${JSON.stringify(answer)}`);
      entries.push(...answer.entries);
      after = answer.next;
    }
    return new Books(world.region, entries);
  }

  #checkSale({ region, sometimes }: World, { key }: Trade, { succeeded, short = [] }: TxnAnswer): void {
    sometimes.saw(succeeded ? 'item sold' : 'share short in a transaction');
    // No other transaction writes the order, so only the share can make this one run `else`.
    if (short.join() !== (succeeded ? '' : keys.stock))
      this.fail('I7', `${key} in ${region} has returned ${JSON.stringify({ succeeded, short })}`);
    const sold = sumOf(this.sales.filter(({ outcome }) => outcome === 'applied'));
    const delivered = sumOf(this.deliveries.filter(({ outcome }) => outcome !== 'noEffect'));
    if (succeeded && sold > delivered)
      this.fail('stock', `with ${key}, ${sold} items are sold, but at most ${delivered} were delivered`);
  }

  /** Some calls have a short timeout, so that they are abandoned or fenced between the vote and the decision. */
  async #transact(world: World, steps: Steps): Promise<TxnAnswer | 'unknown' | 'noEffect'> {
    const operation = { kind: 'txn', compares: [], otherwise: [], ...steps } as const;
    const [first] = [...operation.compares, ...operation.then];
    const timeoutMs = randomChance(this.#random, 0.2) ? randomInt(this.#random, 5, 200) : null;
    const end = await this.requests.write({ world, timeoutMs }, first?.key ?? '', operation);
    if (end.kind !== 'answer') return end.kind;
    if (end.answer.kind !== 'txn') throw new Error(`a transaction has returned ${JSON.stringify(end.answer)}`);
    if (end.retried) world.sometimes.saw('transaction with typed steps retried');
    return end.answer;
  }
}

function update(key: string, change: ValueChange): TxnOperation {
  return { kind: 'update', key, change };
}

function record({ key, amount }: Trade): TxnOperation {
  return { kind: 'set', key, value: utf8Encode(`${amount}`) };
}
