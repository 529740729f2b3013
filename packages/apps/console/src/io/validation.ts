import type { Client, Validation, ValueToValidate } from '@skerry/client';
import { plainTwinsOf } from '@skerry/delivery';
import { safeguardLabel } from '@skerry/delivery-records';

/** Like `db.validate`, with a timeout. */
export function validate(db: Client, values: readonly ValueToValidate[]): Promise<Validation[]> {
  return db.validate(values, { blocking: false, timeoutMs: 5_000 });
}

/**
 * Returns the keys whose values must be hidden. If the node cannot be queried, all keys count as secret. Load this
 * together with the values, so that no value is rendered before it is known whether it is secret.
 */
export async function secretKeys(db: Client, keys: readonly string[]): Promise<ReadonlySet<string>> {
  // The conflict ledger also has rules, which hold no values.
  const values = [...new Set(keys)].filter((key) => safeguardLabel(key) === null).map((key) => ({ key, value: null }));
  const results = await validate(db, values).catch((): Validation[] => []);
  const twins = plainTwinsOf(keys);
  return new Set(values.filter(({ key }, at) => twins.has(key) || results[at]?.secret !== false).map(({ key }) => key));
}

export async function isSecretKey(db: Client, key: string): Promise<boolean> {
  return (await secretKeys(db, [key])).has(key);
}
