import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client, SetOptions } from '@skerry/client';
import { encodeSchemaRecord, schemaKeys } from '@skerry/delivery-records';
import type { Attempt, Attempts } from './attempts.ts';

export const guardedPrefix = 'guarded/';
/** A schema covers all keys under this prefix. The rules cover its directories `protected/` and `frozen/`. */
export const typedPrefix: string = `${guardedPrefix}typed/`;
/** Both rules have an exception for the keys with this name. */
export const exceptedName = 'switch';

/** The level that the last schema of a run requires. */
const levelMax = 2;

interface Write {
  readonly key: string;
  readonly value: string;
  readonly options: Pick<SetOptions, 'skipSchema' | 'bypass'>;
}

/** Each form resolves with true if it has changed the key. */
type Form = (db: Client, write: Write) => Promise<boolean>;

const unguarded = { set: `${guardedPrefix}free`, value: '' };

const sets: Readonly<Record<string, Form>> = {
  set: async (db, { key, value, options }) => (await db.set(key, value, options)).valid,
  'quorum-less set': async (db, { key, value, options }) =>
    (await db.set(key, value, { ...options, consistent: false })).valid,
  swap: async (db, { key, value, options }) => (await db.swap(key, value, (await db.get(key)).value, options)).valid,
  transaction: async (db, { key, value, options }) =>
    (await db.txn({ then: [unguarded, { set: key, value }] }, options)).valid,
  'else branch': async (db, { key, value, options }) => {
    const txn = { if: [{ key, value: 'never stored' }], then: [unguarded], else: [{ set: key, value }] };
    return (await db.txn(txn, options)).valid;
  },
};

const deletes: Readonly<Record<string, Form>> = {
  delete: async (db, { key, options }) => (await db.delete(key, options)).valid,
  'quorum-less delete': async (db, { key, options }) => (await db.delete(key, { ...options, consistent: false })).valid,
  'deleting transaction': async (db, { key, options }) =>
    (await db.txn({ then: [unguarded, { delete: key }] }, options)).valid,
};

/** Writes guarded keys in every form that a client has. A value has a level, and each new schema requires a higher one. */
export class DirectWrites {
  /** The level that every node is known to require. */
  #levelMin = 0;
  readonly #attempts: Attempts;
  #count = 0;

  constructor(attempts: Attempts) {
    this.#attempts = attempts;
  }

  /** Stores a stricter schema. `spread` resolves when every node has it. */
  async tighten(db: Client, spread: () => Promise<void>): Promise<void> {
    const minimum = this.#levelMin + 1;
    const schema = JSON.stringify({ required: ['level'], properties: { level: { type: 'integer', minimum } } });
    const record = encodeSchemaRecord({ schemas: [{ pattern: '**', format: 'json', schema, secret: false }] });
    await db.set(schemaKeys(typedPrefix).current, record);
    await spread();
    this.#levelMin = minimum;
  }

  async writeOne(db: Client, random: SeededRandom): Promise<void> {
    const directory = randomPick(random, ['open', 'open', 'protected', 'frozen']);
    const name = randomPick(random, ['a', 'b', 'c', exceptedName]);
    const isDelete = randomChance(random, 0.2);
    const [form, send] = randomPick(random, Object.entries(isDelete ? deletes : sets));
    const level = randomInt(random, 0, levelMax);
    const [key, value] = [`${typedPrefix}${directory}/${name}`, JSON.stringify({ level, write: ++this.#count })];
    const options: Write['options'] = {
      ...(!isDelete && randomChance(random, 0.15) && { skipSchema: true }),
      ...(randomChance(random, 0.25) && { bypass: 'an incident' }),
    };
    const breaksRule = directory !== 'open' && name !== exceptedName && options.bypass === undefined;
    const attempt: Attempt = {
      invariant: breaksRule ? 'I31' : 'I21',
      what: `the ${form} of ${key}${isDelete ? '' : `=${value}`} in ${db.home} with ${JSON.stringify(options)}`,
      expected: breaksRule
        ? 'refuse'
        : isDelete || options.skipSchema === true
          ? 'accept'
          : this.#expectationFor(level),
      value,
    };
    await this.#attempts.make(attempt, () => send(db, { key, value, options }));
  }

  /** A write can be delayed until the next schema is in force, so only the highest level is certain to pass. */
  #expectationFor(level: number): Attempt['expected'] {
    if (level < this.#levelMin) return 'refuse';
    return level === levelMax ? 'accept' : 'either';
  }
}
