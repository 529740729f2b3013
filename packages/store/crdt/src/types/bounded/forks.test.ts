import { replicaId } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { applyOperation } from '../../operation.ts';
import { isRefused, prepareOperation } from '../../prepare.ts';
import { mergeValues, type Value } from '../../value.ts';
import { partView, visibleAs } from '../../views.ts';
import type { BoundedCounterRequest, BoundedCounterView } from './bounded-counter.ts';

/** The copy of a counter that one writer ID changes. The IDs below 10 belong to r1, and the others to r2. */
class Side {
  state: Value | null;
  /** The adds minus the takes. */
  net = 0;
  readonly #writer: number;
  #sequence = 0;

  constructor(writer: number, state: Value | null = null) {
    this.#writer = writer;
    this.state = state;
  }

  write(request: BoundedCounterRequest): void {
    const replica = replicaId(this.#writer);
    const isFirst = this.#writer < 10;
    const home = { region: isFirst ? 'r1' : 'r2', isGone: () => false, isOwn: (id: number) => id < 10 === isFirst };
    const dot = { replica, sequence: ++this.#sequence };
    const identity = { dot, stamp: { wallMs: this.#sequence, counter: 0, replica }, home };
    if (request.action === 'add') this.net += request.amount;
    if (request.action === 'take' && !isRefused(this.state, request, identity)) this.net -= request.amount;
    const op = prepareOperation(this.state, request, identity);
    if (op !== null) this.state = applyOperation(this.state, op).state;
  }

  mergeFrom({ state }: Side): void {
    if (state !== null) this.state = this.state === null ? state : mergeValues(this.state, state).state;
    if (this.state !== null) this.write({ type: 'boundedCounter', action: 'settle' });
  }

  get view(): BoundedCounterView {
    return partView(visibleAs(this.state, 'boundedCounter')!) as BoundedCounterView;
  }
}

const add = (amount: number): BoundedCounterRequest => ({ type: 'boundedCounter', action: 'add', amount });
const take = (amount: number): BoundedCounterRequest => ({ type: 'boundedCounter', action: 'take', amount });

it('I40: both sides of a fork add up, whether or not the account was opened before it, and one region can take the whole sum', () => {
  const step = fc.record({ side: fc.nat(2), from: fc.nat(2), amount: fc.integer({ min: 1, max: 40 }) });
  fc.assert(
    fc.property(
      fc.boolean(),
      fc.array(step, { maxLength: 12 }),
      fc.array(step, { maxLength: 12 }),
      (isOpen, apart, together) => {
        const [lost, other] = [new Side(1), new Side(10)];
        if (isOpen) lost.write(add(100));
        const restarted = new Side(2, lost.state);
        // Each side takes only what it has added, because overselling cannot be undone.
        for (const side of [lost, restarted]) for (const request of [add(50), take(3)]) side.write(request);
        for (const { side, from, amount } of apart) {
          const one = [lost, restarted, other][side]!;
          one.write(add(amount));
          if (one !== restarted && from > 0) one.mergeFrom(one === lost ? other : lost);
        }
        other.mergeFrom(lost);
        for (const { side, from, amount } of together) {
          const [one, peer] = side === 0 ? [other, restarted] : [restarted, other];
          one.mergeFrom(peer);
          one.write(from === 0 ? add(amount) : take(amount));
        }
        const exchange = (): void => {
          for (const [one, peer] of [
            [restarted, other],
            [other, restarted],
            [restarted, other],
          ] as const)
            one.mergeFrom(peer);
        };
        exchange();
        const total = lost.net + restarted.net + other.net;
        expect(restarted.view.total).toBe(String(total));
        for (let attempts = 0; attempts < 4 && restarted.view.total !== '0'; attempts++) {
          restarted.write(take(total));
          exchange();
        }
        expect(other.view).toMatchObject({ total: '0', regions: [{ left: '0' }, { left: '0' }] });
      },
    ),
    { numRuns: 300, seed: 140 },
  );
});
