import { SkerryError, type Client } from '@skerry/client';
import { proxyOf } from '@skerry/testing/internal';
import { sleep } from '../framework/time.ts';
import type { System } from '../system.ts';

const writeMethods = ['set', 'swap', 'txn', 'lease'] as const;
const retryMs = 200;

/** True if the run's real clients can meet a full disk, and should then wait. */
export function waitsForSpace({ plan }: System): boolean {
  return plan.fullDisks !== undefined || (plan.idle !== undefined && plan.faults.has('diskFull'));
}

/**
 * If {@link waitsForSpace}, returns the client of an application that repeats a write until there is space, as the error advises.
 * Most workloads rely on a blocking write to succeed in the end.
 */
export function waitingForSpace(system: System, db: Client): Client {
  if (!waitsForSpace(system)) return db;
  const repeating =
    (name: (typeof writeMethods)[number]) =>
    (...parameters: unknown[]): unknown => {
      const result: unknown = Reflect.apply(Reflect.get(db, name), db, parameters);
      // Without arguments, `txn` returns a builder.
      if (!(result instanceof Promise)) return result;
      return result.catch(async (error: unknown) => {
        if (!(error instanceof SkerryError && error.code === 'STORAGE_FULL' && error.definite)) throw error;
        await sleep(system, retryMs);
        return repeating(name)(...parameters);
      });
    };
  const overrides: object = Object.fromEntries(writeMethods.map((name) => [name, repeating(name)]));
  return proxyOf(db, overrides);
}
