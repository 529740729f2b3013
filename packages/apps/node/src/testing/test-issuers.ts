import { utf8Encode } from '@skerry/base';
import { exportJWK, generateKeyPair, SignJWT, type CryptoKey, type JWTHeaderParameters } from 'jose';
import { Issuers } from '../callers/jwt/issuers.ts';
import { JwtCallers } from '../callers/jwt/jwt-callers.ts';
import type { FetchedKeys } from '../callers/jwt/signing-key-cache.ts';
import type { SigningKey } from '../callers/jwt/records.ts';
import { AccessTable } from '../callers/table.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';

/** A key pair that signs JWTs. */
export class TestKey {
  readonly jwk: SigningKey;
  readonly #privateKey: CryptoKey;

  private constructor(jwk: SigningKey, privateKey: CryptoKey) {
    this.jwk = jwk;
    this.#privateKey = privateKey;
  }

  static async create(kid: string, alg = 'ES256'): Promise<TestKey> {
    const { publicKey, privateKey } = await generateKeyPair(alg);
    return new TestKey({ ...(await exportJWK(publicKey)), kid, alg } as SigningKey, privateKey);
  }

  sign(claims: object, header: Partial<Record<keyof JWTHeaderParameters, unknown>> = {}): Promise<string> {
    const { alg, kid } = this.jwk;
    const all = { alg, kid, ...header } as JWTHeaderParameters;
    return new SignJWT({ ...claims }).setProtectedHeader(all).sign(this.#privateKey);
  }
}

/** The access rules of a node, with a scripted provider and disk. */
export class TestIssuers {
  /** The keys that the provider serves, or null while it is down. */
  published: readonly TestKey[] | null = [];
  fetches = 0;
  whyIncomplete: string | null = null;
  readonly warnings: string[] = [];
  readonly issuers: Issuers;
  readonly table: AccessTable;
  readonly callers: JwtCallers;

  constructor(disk: Map<string, FetchedKeys | null> = new Map()) {
    const nowMs = (): number => Date.now();
    this.issuers = new Issuers({
      setTimer: systemRuntime.setTimer,
      nowMs,
      fetchKeys: async () => {
        this.fetches++;
        if (this.published === null) throw new Error('the provider is down');
        return this.published.map(({ jwk }) => jwk);
      },
      cache: { read: (name) => disk.get(name) ?? null, save: (name, keys) => void disk.set(name, keys) },
      onFailure: () => {},
    });
    const whyIncomplete = (): string | null => this.whyIncomplete;
    this.table = new AccessTable({ bootstrapToken: null, always: true, issuers: this.issuers, nowMs, whyIncomplete });
    this.callers = new JwtCallers({ table: this.table, nowMs, warn: (_, text) => void this.warnings.push(text) });
  }

  store(key: string, record: object | null): void {
    this.table.apply([{ key, value: record && utf8Encode(JSON.stringify(record)) }]);
  }
}
