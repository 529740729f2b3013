import { jsonOrNull, utf8Encode } from '@skerry/base';
import type { Storage } from '@skerry/replica';
import { z } from 'zod';
import { keySetSchema, type SigningKey } from './records.ts';

export interface FetchedKeys {
  /** The issuer's URL at the time of the fetch. */
  readonly url: string;
  readonly fetchedMs: number;
  readonly jwks: { readonly keys: readonly SigningKey[] };
}

const prefix = 'server/issuer-keys/';
const schema = z.object({ url: z.string(), fetchedMs: z.number(), jwks: keySetSchema });

/** Caches the last fetched signing keys on this node's disk, so that the node can restart while a provider is down. */
export class SigningKeyCache {
  readonly #storage: Pick<Storage, 'get' | 'submit'>;
  /** An in-memory copy, because the disk write may still be pending, or the disk may be full. */
  readonly #saved = new Map<string, FetchedKeys | null>();

  constructor(storage: Pick<Storage, 'get' | 'submit'>) {
    this.#storage = storage;
  }

  read(issuer: string): FetchedKeys | null {
    if (this.#saved.has(issuer)) return this.#saved.get(issuer) ?? null;
    const bytes = this.#storage.get(prefix + issuer);
    return schema.safeParse(bytes && jsonOrNull(bytes)).data ?? null;
  }

  /** Null deletes them. */
  save(issuer: string, keys: FetchedKeys | null): void {
    this.#saved.set(issuer, keys);
    const value = keys && utf8Encode(JSON.stringify(keys));
    // Only the next start needs the keys, and the node learns of a failing disk from its other writes.
    this.#storage.submit([{ key: prefix + issuer, value }]).catch(() => {});
  }
}
