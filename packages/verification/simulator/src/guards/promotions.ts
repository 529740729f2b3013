import { randomChance, randomPick, type SeededRandom } from '@skerry/base';
import type { Txn, TxnAction, TxnOptions, TxnResponse } from '@skerry/client';
import { rolloutKeys, type InstanceFailure } from '@skerry/delivery-records';
import { proxyOf } from '@skerry/testing/internal';
import { txnOverride, type Fleet } from '../fleet/fleet.ts';
import type { Values } from '../fleet/values.ts';
import type { Attempt, Attempts } from './attempts.ts';
import { guardedPrefix } from './direct-writes.ts';
import { hasTrueClocks, skewMs, type Service } from './service.ts';

export const stagedPrefix: string = `${guardedPrefix}staged/`;
const keys = rolloutKeys(stagedPrefix);
const first = `${stagedPrefix}a`;

const writesFirst = (action: TxnAction): boolean => 'set' in action && action.set === first;

type WholeTxn = { readonly [Part in keyof Txn]-?: NonNullable<Txn[Part]> };

/** The ways in which a faulty controller could change a promotion. `value` is not in any candidate. */
const alterations: Readonly<Record<string, (txn: WholeTxn, given: { id: string; value: string }) => Txn>> = {
  'with another value': (txn, { value }) => ({
    ...txn,
    then: txn.then.map((one) => (writesFirst(one) ? { set: first, value } : one)),
  }),
  'with a further key': (txn, { value }) => ({ ...txn, then: [...txn.then, { set: `${stagedPrefix}c`, value }] }),
  'without one of its keys': (txn) => ({ ...txn, then: txn.then.filter((one) => !writesFirst(one)) }),
  'that ignores an abort': (txn, { id }) => ({ ...txn, if: txn.if.filter(({ key }) => key !== keys.abort(id)) }),
  'that also writes if it fails': (txn, { value }) => ({ ...txn, else: [{ set: first, value }] }),
};

export function stagedValues(tag: string): Values {
  return new Map(['a', 'b'].map((name) => [name, `${tag}@${name}`]));
}

interface Parts {
  readonly fleet: Fleet;
  readonly attempts: Attempts;
  readonly service: Service;
  readonly minRolloutMs: number;
}

/** Rolls out protected keys. Before each real promotion, it sends the controller's transaction too early, altered, or after a failure (I31). */
export class Promotions {
  readonly #parts: Parts;
  readonly #random: SeededRandom;
  #count = 0;

  constructor(parts: Parts, random: SeededRandom) {
    this.#parts = parts;
    this.#random = random;
  }

  async rollOut(): Promise<void> {
    const { fleet, service } = this.#parts;
    const { db } = service.site;
    const startMs = fleet.system.queue.nowMs;
    const id = await service.start(stagedValues(`staged${++this.#count}`));
    const txn = async (sent: Txn, options: TxnOptions): Promise<TxnResponse> => {
      if (sent.then?.some(writesFirst) === true)
        await this.#promote({ if: sent.if ?? [], then: sent.then, else: sent.else ?? [] }, { id, startMs });
      // After a promotion, the controller finds that it has lost a race.
      return db.txn(sent, options);
    };
    await service.promote(proxyOf(db, { txn: txnOverride(txn) }));
  }

  async #promote(txn: WholeTxn, { id, startMs }: { readonly id: string; readonly startMs: number }): Promise<void> {
    const [{ fleet, attempts, service, minRolloutMs }, random] = [this.#parts, this.#random];
    const [{ db }, { queue, sometimes }] = [service.site, fleet.system];
    const send = (sent: Txn, { what, ...rest }: Omit<Attempt, 'invariant'>): ReturnType<Attempts['make']> =>
      attempts.make(
        { invariant: 'I31', what: `a promotion of ${id} ${what}`, ...rest },
        async () => (await db.txn(sent)).succeeded,
      );
    if (minRolloutMs > 0) {
      const outcome = await send(txn, { what: 'without a wait', expected: 'either' });
      const lastedMs = Math.round(queue.nowMs - startMs);
      if (outcome === 'applied' && hasTrueClocks(fleet) && lastedMs < minRolloutMs - skewMs)
        fleet.violate('I31', `${id} was promoted after ${lastedMs} ms, but its protection requires ${minRolloutMs} ms`);
      if (outcome !== 'refused') return;
      sometimes.saw('early promotion refused');
      await fleet.sleep(minRolloutMs + skewMs);
    }
    for (let left = 2; left > 0; left--) {
      const [what, alter] = randomPick(random, Object.entries(alterations));
      const value = `altered${++this.#count}`;
      if ((await send(alter(txn, { id, value }), { what, expected: 'refuse', value })) === 'refused')
        sometimes.saw('altered promotion refused');
    }
    if (randomChance(random, 0.4)) {
      const failure: InstanceFailure = { name: 'late', process: 'late', region: db.home, reason: 'sick', afterMs: 0 };
      await db.set(keys.failure(id, failure.name), JSON.stringify(failure));
      if ((await send(txn, { what: "after an instance's failure", expected: 'refuse' })) === 'refused')
        sometimes.saw('promotion refused after a failure');
    } else if (
      (await send(txn, { what: 'in time', expected: hasTrueClocks(fleet) ? 'accept' : 'either' })) === 'applied'
    )
      sometimes.saw('protected keys promoted');
  }
}
