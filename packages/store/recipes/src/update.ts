import { checkOptions } from '@skerry/base';
import { SkerryError, type Client, type Scope } from '@skerry/client';

/** The client methods that {@link update} uses. */
export type UpdateDb = Pick<Client, 'get' | 'swap' | 'scope'>;

/** Options for {@link update}. */
export interface UpdateValueOptions {
  /** As for `db.swap()`. */
  readonly scope?: Scope | undefined;
}

interface Change {
  readonly apply: (current: string | null) => string | null;
  readonly resolve: (value: string | null) => void;
  readonly reject: (error: unknown) => void;
}

/** These errors refuse the result of a change, and write nothing, so they must not fail the other changes of a swap. */
const errorsOfValue: ReadonlySet<string> = new Set(['VALUE_TOO_LARGE', 'SCHEMA_VIOLATION', 'BAD_REQUEST']);

/** The changes that wait for their turn, by client, and then by scope and key. A list exists while its changes are being written. */
const waiting = new WeakMap<UpdateDb, Map<string, Change[]>>();

/**
 * Replaces the value of `key` with the result of `change`, and returns that result. Null stands for a missing key. No concurrent
 * change is lost, in any region, because a swap writes the result only if the value is still the same.
 *
 * `change` can run several times, so it must have no side effects. If it throws, the call rejects with that error and writes nothing.
 * Concurrent calls of one client on one key take effect in order, and share a swap. If that swap fails for another reason than its value, such as `TIMEOUT`, they all
 * reject with its error, which says whether they may have been applied.
 */
// oxlint-disable-next-line max-params -- The short form has three parameters, and the options are rare.
export async function update<V extends string | null>(
  db: UpdateDb,
  key: string,
  change: (current: string | null) => V,
  options: UpdateValueOptions = {},
): Promise<V> {
  checkOptions('update()', options, ['scope']);
  if (typeof change !== 'function')
    throw new TypeError('change: expected a function from the current value to the next');
  const lists = waiting.get(db) ?? new Map<string, Change[]>();
  const name = `${options.scope} ${key}`;
  waiting.set(db, lists);
  return new Promise<V>((resolve, reject) => {
    const one = { apply: change, resolve: resolve as Change['resolve'], reject };
    if (lists.get(name)?.push(one) !== undefined) return;
    const list = [one];
    lists.set(name, list);
    void writeAll(db, { key, options, list }, () => lists.delete(name));
  });
}

interface Target {
  readonly key: string;
  readonly options: UpdateValueOptions;
  readonly list: Change[];
}

async function writeAll(db: UpdateDb, target: Target, onEmpty: () => void): Promise<void> {
  while (target.list.length > 0) await writeOrReject(db, target);
  onEmpty();
}

async function writeOrReject(db: UpdateDb, target: Target): Promise<void> {
  const batch: Change[] = [];
  try {
    await writeBatch(db, target, batch);
  } catch (error) {
    if (batch.length > 1 && error instanceof SkerryError && errorsOfValue.has(error.code)) {
      // Halving finds the change at fault in a few swaps, and keeps the order.
      for (const list of [batch.splice(0, batch.length >> 1), batch]) await writeOrReject(db, { ...target, list });
    } else for (const { reject } of batch.length > 0 ? batch : target.list.splice(0)) reject(error);
  }
}

/** Each attempt takes the changes that have arrived since the last into `batch`. */
async function writeBatch(db: UpdateDb, { key, options, list }: Target, batch: Change[]): Promise<void> {
  const isGlobal = (options.scope ?? db.scope) === 'global';
  const read = async (strength: { readonly regions?: 'global' }): Promise<string | null> =>
    (await db.get(key, { ...strength, ...(!isGlobal && { failover: false }) })).value;
  // The region to which the client has moved can lack its last swap, which a global read finds.
  let current = await read({}).catch((error: unknown) => {
    if (!isGlobal || !(error instanceof SkerryError) || error.code !== 'BEHIND') throw error;
    return read({ regions: 'global' });
  });
  for (;;) {
    for (const one of list.splice(0)) batch.push(one);
    const { next, settle } = applyAll(batch, current);
    // An error, or an unchanged value, is only the right result if the value that caused it is the latest one.
    const swapped = next === current ? null : await db.swap(key, next, current, options);
    if (swapped?.outcome === 'applied') return settle();
    const found = swapped === null ? await read(isGlobal ? { regions: 'global' } : {}) : swapped.value;
    if (swapped === null && found === current) return settle();
    current = found;
  }
}

function applyAll(
  batch: readonly Change[],
  current: string | null,
): { readonly next: string | null; readonly settle: () => void } {
  let next = current;
  const endings = batch.map(({ apply, resolve, reject }) => {
    try {
      const result: unknown = apply(next);
      if (result !== null && typeof result !== 'string')
        throw new TypeError(`change must return a string or null, and must not be async; got ${typeof result}`);
      next = result;
      return () => resolve(result);
    } catch (error) {
      return () => reject(error);
    }
  });
  return { next, settle: () => endings.forEach((end) => end()) };
}
