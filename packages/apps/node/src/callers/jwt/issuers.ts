import { compareText, addTo } from '@skerry/base';
import { namesIssuer } from '@skerry/protocol';
import { hashOf, type AccessRecord } from '../records.ts';
import { claimAt, quote, unverifiedBy, valuesAt, mismatchOf, type Claims } from './claims.ts';
import { IssuerKeys, type KeysHost } from './issuer-keys.ts';
import { timeRefusal, type Jwt, type Refusal } from './jwt.ts';
import type { BindingRecord, IssuerRecord, ClaimCondition } from './records.ts';

export interface Issuer {
  readonly name: string;
  readonly record: IssuerRecord;
  readonly keys: IssuerKeys;
}

/** The issuer and the fingerprint of the key that verified a token. */
export interface Signature {
  readonly issuer: string;
  readonly key: string;
}

/** The holder of a valid JWT. */
export interface Login {
  readonly issuer: string;
  readonly subject: string;
  /** A stable ID, derived from the issuer and the subject. */
  readonly identity: string;
  /** The issuer and the name claim. It is readable, but need not be unique or stable. */
  readonly author: string;
  readonly roles: readonly string[];
  readonly endMs: number;
}

const nameLengthMax = 256;

/** The stored issuers and bindings, and the checks of a JWT against them. Only {@link verify} is asynchronous. */
export class Issuers {
  readonly #host: KeysHost;
  readonly #issuers = new Map<string, Issuer>();
  readonly #bindings = new Map<string, BindingRecord>();
  /** By issuer, until the next change of a binding. */
  readonly #indexes = new Map<string, BindingIndex>();

  constructor(host: KeysHost) {
    this.#host = host;
  }

  get byName(): ReadonlyMap<string, Issuer> {
    return this.#issuers;
  }

  get bindings(): ReadonlyMap<string, BindingRecord> {
    return this.#bindings;
  }

  apply({ kind, name, record }: AccessRecord): void {
    if (kind === 'binding') {
      if (record === null) this.#bindings.delete(name);
      else this.#bindings.set(name, record);
      this.#indexes.clear();
    } else if (kind === 'issuer') {
      this.#issuers.get(name)?.keys.stop();
      if (record !== null) this.#issuers.set(name, { name, record, keys: new IssuerKeys(name, record, this.#host) });
      else if (this.#issuers.delete(name)) this.#host.cache.save(name, null);
    }
  }

  stop(): void {
    for (const { keys } of this.#issuers.values()) keys.stop();
  }

  /** Checks the signature. The cheap checks come first, so that only a plausible token can cause a fetch. It never rejects. */
  async verify(jwt: Jwt): Promise<Signature | Refusal> {
    const issuers = this.#issuersOf(jwt);
    if ('reason' in issuers) return issuers;
    const known = await signatureOf(jwt, issuers);
    if (known !== null) return known;
    await Promise.all(issuers.map(({ keys }) => keys.fetchIfUnknown(jwt.keyId)));
    return (await signatureOf(jwt, issuers)) ?? this.#signatureRefusal(jwt, issuers);
  }

  /** The login of a verified token under the current records. Its roles are empty if no binding matches. */
  loginOf(jwt: Jwt, signature: Signature): Login | Refusal {
    const issuers = this.#issuersOf(jwt);
    if ('reason' in issuers) return issuers;
    const issuer = issuers.find(({ name, keys }) => name === signature.issuer && keys.has(signature.key));
    if (issuer === undefined) return this.#signatureRefusal(jwt, issuers);
    const { claims } = jwt;
    const { url, nameClaim: preferred = 'sub' } = issuer.record;
    const nameClaim = unverifiedBy(claims, preferred) === null ? preferred : 'sub';
    const subject = claims['sub'];
    const [name = ''] = valuesAt(claims, nameClaim);
    if (typeof subject !== 'string' || subject === '' || name === '') {
      const missing = name === '' ? nameClaim : 'sub';
      const detail = `the claim ${missing} must name the caller, but it is ${quote(claimAt(claims, missing))}`;
      return { reason: 'claim', detail };
    }
    return {
      issuer: issuer.name,
      subject: printable(subject),
      // Two Kubernetes clusters can share a URL, and a name can be given to another provider.
      identity: `jwt:${hashOf(JSON.stringify([issuer.name, url, subject])).slice(0, 32)}`,
      author: `${issuer.name}:${printable(name)}`,
      roles: this.#indexOf(issuer.name).rolesOf(claims),
      endMs: (claims['exp'] as number) * 1_000,
    };
  }

  /** Whether the key of a signature is still trusted. A refresh can remove it, and an outage can outlast it. */
  trusts({ issuer, key }: Signature): boolean {
    return this.#issuers.get(issuer)?.keys.has(key) === true;
  }

  /**
   * The issuers that match the token's `iss` and `aud` claims, provided that the token is within its validity period.
   */
  #issuersOf({ claims }: Jwt): readonly Issuer[] | Refusal {
    const named = [...this.#issuers.values()].filter(({ record }) => namesIssuer(claims['iss'], record.url));
    if (named.length === 0)
      return { reason: 'issuer', detail: `no issuer has the token's URL, ${quote(claims['iss'])}` };
    const audiences = [claims['aud']].flat();
    const issuers = named.filter(({ record }) => audiences.includes(record.audience));
    if (issuers.length > 0)
      return timeRefusal(claims, this.#host.nowMs()) ?? issuers.toSorted((a, b) => compareText(a.name, b.name));
    const expected = named.map(({ name, record }) => `issuer ${name} requires ${quote(record.audience)}`);
    return { reason: 'audience', detail: `the audience is ${quote(claims['aud'])}, but ${expected.join(', and ')}` };
  }

  #signatureRefusal({ keyId }: Jwt, issuers: readonly Issuer[]): Refusal {
    const names = issuers.map(({ name }) => name).join(' or ');
    const failure = issuers.find(({ keys }) => keys.failure !== null)?.keys.failure;
    const cause = failure == null ? '' : `; the last fetch of the keys failed: ${failure}`;
    if (issuers.every(({ keys }) => keys.usableUntilMs <= this.#host.nowMs()))
      return { reason: 'keys', detail: `the node has no current keys of issuer ${names}${cause}` };
    const detail = `no key of issuer ${names} verifies the signature (key ID: ${quote(keyId)})${cause}`;
    return { reason: 'signature', detail };
  }

  #indexOf(issuer: string): BindingIndex {
    const index =
      this.#indexes.get(issuer) ??
      new BindingIndex([...this.#bindings.values()].filter((binding) => binding.issuer === issuer));
    this.#indexes.set(issuer, index);
    return index;
  }
}

async function signatureOf(jwt: Jwt, issuers: readonly Issuer[]): Promise<Signature | null> {
  for (const { name, keys } of issuers) {
    const key = await keys.signerOf(jwt);
    if (key !== null) return { issuer: name, key };
  }
  return null;
}

/** Users often choose their own name at a provider, and it ends up in terminals and in stored records. */
function printable(text: string): string {
  return text.slice(0, nameLengthMax).replaceAll(/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu, '\ufffd');
}

/**
 * Finds the roles that the bindings of one JWT issuer grant. A *binding* grants roles to the tokens that meet all of
 * its claim conditions. Every connection repeats this lookup after a change of the rules, so each binding is indexed by
 * its rarest condition, and a token is compared only with the bindings whose indexed condition it meets.
 */
export class BindingIndex {
  /** By the name of a claim, then by its value. */
  readonly #bindings = new Map<string, Map<string, BindingRecord[]>>();

  constructor(bindings: readonly BindingRecord[]) {
    const counts = new Map<string, number>();
    const keyOf = ({ name, value }: ClaimCondition): string => JSON.stringify([name, value]);
    const countOf = (condition: ClaimCondition): number => counts.get(keyOf(condition)) ?? 0;
    for (const condition of bindings.flatMap(({ claims }) => claims))
      counts.set(keyOf(condition), countOf(condition) + 1);
    for (const binding of bindings) {
      // `bindingSchema` requires at least one condition.
      const { name, value } = binding.claims.reduce((rarest, each) =>
        countOf(each) < countOf(rarest) ? each : rarest,
      );
      const byValue = this.#bindings.get(name) ?? new Map<string, BindingRecord[]>();
      addTo(byValue, value, binding);
      this.#bindings.set(name, byValue);
    }
  }

  /** The granted roles, sorted. Empty if no binding matches. */
  rolesOf(claims: Claims): string[] {
    const roles = new Set<string>();
    for (const [name, byValue] of this.#bindings) {
      for (const binding of valuesAt(claims, name).flatMap((value) => byValue.get(value) ?? [])) {
        if (binding.claims.some((condition) => mismatchOf(claims, condition) !== null)) continue;
        for (const role of binding.roles) roles.add(role);
      }
    }
    return [...roles].toSorted();
  }
}
