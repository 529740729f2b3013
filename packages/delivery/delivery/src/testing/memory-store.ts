import { utf8Decode, utf8Encode } from '@skerry/base';
import { SkerryError, type ListOptions, type Txn, type ValueToValidate } from '@skerry/client';
import type { Files } from '../plan-types.ts';
import type { Limits, Store } from '../store.ts';

export function filesOf(texts: Iterable<readonly [string, string]>): Files {
  return new Map([...texts].map(([path, text]) => [path, utf8Encode(text)]));
}

/** One region in memory, without schemas or history. */
export class MemoryStore {
  readonly home = 'north';
  readonly limits: Limits;
  readonly #values = new Map<string, { readonly value: Uint8Array; readonly version: string }>();
  #clock = 0;
  requests = 0;
  /** Every key that was written or deleted, in order. */
  readonly writes: string[] = [];
  /** Makes the transaction after this many others time out, with or without taking effect. */
  interruption: { after: number; readonly isApplied: boolean } | null = null;
  /** Runs once, before the next listing. */
  beforeList: (() => Promise<unknown>) | null = null;

  constructor(limits: Partial<Limits> = {}) {
    this.limits = {
      keyBytesMax: 1_024,
      valueBytesMax: 2 ** 19,
      txnOperationsMax: 512,
      frameBytesMax: 2 ** 22,
      ...limits,
    };
  }

  get db(): Store {
    return this as unknown as Store;
  }

  write(key: string, value: string | Uint8Array | null): string {
    const version = String(++this.#clock);
    if (value === null) this.#values.delete(key);
    else this.#values.set(key, { value: typeof value === 'string' ? utf8Encode(value) : value, version });
    this.writes.push(key);
    return version;
  }

  /** The values under a prefix, by the rest of their keys. */
  texts(prefix: string): Map<string, string | null> {
    const under = [...this.#values].filter(([key]) => key.startsWith(prefix));
    return new Map(under.map(([key, { value }]) => [key.slice(prefix.length), utf8Decode(value)]));
  }

  async get(key: string): Promise<object> {
    this.requests++;
    return { timeout: false, value: null, version: null, ...this.#values.get(key) };
  }

  async list(prefix: string, { after = '', limit = 256 }: ListOptions): Promise<object> {
    this.requests++;
    const hook = this.beforeList;
    this.beforeList = null;
    await hook?.();
    const keys = [...this.#values.keys()].filter((key) => key.startsWith(prefix) && key > after).toSorted();
    const entries = keys.slice(0, limit).map((key) => ({ key, ...this.#values.get(key) }));
    return { timeout: false, entries, next: keys.length > limit ? keys[limit - 1] : null };
  }

  async validate(values: readonly ValueToValidate[]): Promise<object[]> {
    this.requests++;
    return values.map(() => ({ schemas: [], secret: false, violations: [] }));
  }

  async history(): Promise<never> {
    this.requests++;
    throw new SkerryError({ code: 'TIMEOUT' });
  }

  async txn({ if: conditions = [], then = [] }: Txn): Promise<object> {
    this.requests++;
    if (conditions.length + then.length > this.limits.txnOperationsMax)
      throw new SkerryError({ code: 'TXN_TOO_LARGE' });
    const interruption = this.interruption !== null && this.interruption.after-- === 0 ? this.interruption : null;
    const holds = conditions.every(
      (one) => 'version' in one && one.version === (this.#values.get(one.key)?.version ?? null),
    );
    const results = (holds && interruption?.isApplied !== false ? then : []).map((step) => ({
      version:
        'set' in step ? this.write(step.set, step.value) : 'delete' in step ? this.write(step.delete, null) : null,
    }));
    return interruption === null
      ? { valid: true, timeout: false, outcome: 'applied', succeeded: holds, results }
      : { valid: false, timeout: true, outcome: 'undecided', succeeded: false, results: [] };
  }
}
