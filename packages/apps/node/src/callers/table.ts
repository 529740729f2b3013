import { tokenReadings } from '@skerry/base';
import type { OverLimit, TokenProblem } from '@skerry/protocol';
import type { Issuers, Login } from './jwt/issuers.ts';
import { RateLimiters, type LimiterOwner } from './rate-limiters.ts';
import { largestLimit, type RateLimiter, type RateLimit } from './rate-limit.ts';
import {
  accessPrefix,
  hashOf,
  isSameHash,
  accessEnabledKey,
  parseToken,
  readRecord,
  type RoleRecord,
  type RuleChange,
  type TokenRecord,
} from './records.ts';
import { allRights, noRights, Rights } from './rights.ts';

/** The sender of a connection or request. Its rights are looked up on each use, because they can change. */
export interface Caller {
  /** The caller's name in logs and messages. */
  readonly name: string;
  /** The name that the history records; null without a token. */
  readonly author?: string | null;
  /** Set if the caller has had a valid JWT. */
  readonly login?: Login | null;
  /** Verifies a JWT, which has no rights until then. Null if there is nothing to wait for. The promise never rejects. */
  authenticate?(): Promise<void> | null;
  /** Null if the token is not valid; see {@link problem}. */
  rights(): Rights | null;
  /** Why the token is not valid; null if it is. */
  problem(): TokenProblem | null;
  /** Null if the caller has no rate limit. */
  limiter(): RateLimiter | null;
  /** How its requests above the rate limit are treated. By default, this depends on the kind of the operation. */
  readonly overLimit?: OverLimit | undefined;
}

/** The caller while access control is off. It may use every key except the system keys. */
export const anyone: Caller = { name: 'anyone', rights: () => allRights, problem: () => null, limiter: () => null };

/** Groups the requests of one caller. A renewed JWT has the same key. */
export function callerKey(caller: Caller | null): string {
  return caller?.login?.identity ?? caller?.name ?? '';
}

/** The owner of the leases that the caller grants without a key. */
export function leaseOwner(caller: Caller): string | null {
  return caller.login?.identity ?? caller.author ?? null;
}

export interface AccessOptions {
  /** The administrator token from the node's settings, or null if there is none. */
  readonly bootstrapToken: string | null;
  /** Enforce access control regardless of the stored records (the `secure` setting). */
  readonly always: boolean;
  /** The combined rate limit of all callers while access control is off. Default: none. */
  readonly openLimit?: RateLimit;
  readonly issuers: Issuers;
  /** Why the node may still lack rules that the cluster has, or null if it has caught up. Default: null. */
  readonly whyIncomplete?: () => string | null;
  readonly nowMs: () => number;
}

/** The rights and the rate limiter that a set of roles gives to a caller. */
export interface Grant {
  readonly rights: Rights;
  readonly limiter: RateLimiter | null;
  /** True if one of the roles is unknown. */
  readonly lacksRole?: boolean;
}

/** The name, rights and validity of a static token under one version of the rules. */
interface TokenState extends Grant {
  readonly name: string;
  readonly author?: string;
  /** Set if the table has no such token, or the caller has sent none. */
  readonly isUnknown?: boolean;
  /** The expiry time, or null if the token never expires. */
  readonly endMs: number | null;
}

const tokenRequiredMessage =
  'an access token is required: set accessToken, --access-token or SKERRY_ACCESS_TOKEN, or run skerry login';
const unknownTokenMessage = 'unknown access token: it was revoked, or belongs to another cluster';

export function invalidToken(detail: string): TokenProblem {
  return { code: 'UNAUTHENTICATED', detail };
}

/** The current tokens and roles, from which the rights of each caller are derived. */
export class AccessTable {
  readonly #options: AccessOptions;
  #bootstrapHash: string | null;
  readonly #roles = new Map<string, RoleRecord>();
  readonly #tokens = new Map<string, TokenRecord>();
  /** Keyed by token ID or identity. The key '' is for all callers while access control is off. */
  readonly #limiters = new RateLimiters();
  /**
   * Caches rights by the list of roles, until the next change. Building them sorts every rule, and each HTTP request is
   * a new caller.
   */
  readonly #rightsCache = new Map<string, Rights>();
  #openLimit: RateLimit;
  #hasEnabledRecord = false;
  #version = 0;

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#openLimit = options.openLimit ?? {};
    this.#bootstrapHash = options.bootstrapToken === null ? null : hashOf(options.bootstrapToken);
  }

  /** Applies reloaded settings. A replaced bootstrap token stops working immediately. */
  configure({ bootstrapToken, openLimit = {} }: Pick<AccessOptions, 'bootstrapToken' | 'openLimit'>): void {
    this.#bootstrapHash = bootstrapToken === null ? null : hashOf(bootstrapToken);
    this.#openLimit = openLimit;
    this.#version++;
  }

  /** The number of requests that rate limits rejected, by the name of their caller. */
  get refusals(): ReadonlyMap<string, number> {
    return this.#limiters.refusals;
  }

  /** Increases with each change of the rules. */
  get version(): number {
    return this.#version;
  }

  get issuers(): Issuers {
    return this.#options.issuers;
  }

  /** True if access control is on, so that callers need a token. */
  get isOn(): boolean {
    return this.#options.always || this.#bootstrapHash !== null || this.#hasEnabledRecord;
  }

  get roles(): ReadonlyMap<string, RoleRecord> {
    return this.#roles;
  }

  get tokens(): ReadonlyMap<string, TokenRecord> {
    return this.#tokens;
  }

  /** Applies changes of the stored records. */
  apply(events: readonly RuleChange[]): void {
    for (const { key, value } of events) {
      if (key === accessEnabledKey) this.#hasEnabledRecord = value !== null;
      const found = key.startsWith(accessPrefix) ? readRecord(key, value) : null;
      if (found?.kind === 'role') put(this.#roles, found.name, found.record);
      else if (found?.kind === 'token') {
        put(this.#tokens, found.name, found.record);
        if (found.record === null) this.#limiters.delete(found.name);
      } else if (found !== null) this.issuers.apply(found);
    }
    if (events.length > 0) this.#rightsCache.clear();
    this.#version++;
  }

  /** The caller with a static token, valid or not, or with none. */
  callerOf(text: string | null): Caller {
    const parsed = text === null ? null : parseToken(text);
    let tokenState: TokenState | null = null;
    let version = -1;
    const currentState = (): TokenState => {
      if (tokenState !== null && version === this.#version) return tokenState;
      version = this.#version;
      tokenState = this.isBootstrap(text) ? bootstrapState : this.#tokenStateOf(parsed);
      return tokenState;
    };
    const problem = (): TokenProblem | null => {
      const { name, endMs, isUnknown, lacksRole } = currentState();
      if (isUnknown === true && text === null) return invalidToken(tokenRequiredMessage);
      if (isUnknown === true) return this.undecidedProblem() ?? invalidToken(unknownTokenMessage);
      if (endMs !== null && endMs <= this.#options.nowMs()) return invalidToken(`the access token ${name} has expired`);
      return lacksRole === true ? this.undecidedProblem() : null;
    };
    return {
      get name() {
        return currentState().name;
      },
      get author() {
        return currentState().author ?? null;
      },
      rights: () => (problem() === null ? currentState().rights : null),
      problem,
      limiter: () => currentState().limiter,
    };
  }

  /**
   * The refusal for a caller whose token, issuer, binding or role the table lacks, while that record may still arrive.
   * Null once its absence is certain. The code is one that every released client knows and retries.
   */
  undecidedProblem(): TokenProblem | null {
    const why = this.#options.whyIncomplete?.() ?? null;
    if (why === null) return null;
    const detail = `this node cannot check the credentials yet, because ${why}. Retry later, use another region, or use the bootstrap token`;
    return { code: 'NO_LEADER', detail };
  }

  /** The rights and the rate limit of a login's roles. */
  grantOf({ identity, issuer, roles, endMs }: Login): Grant {
    return this.#grantOf(roles, { id: identity, label: `${issuer}:*`, endMs });
  }

  isBootstrap(text: string | null): boolean {
    const hash = this.#bootstrapHash;
    return text !== null && hash !== null && tokenReadings(text).some((token) => isSameHash(hashOf(token), hash));
  }

  #tokenStateOf(parsed: ReturnType<typeof parseToken>): TokenState {
    if (!this.isOn) {
      const limiter = this.#limiters.of({ id: '', label: anyone.name }, this.#openLimit, this.#options.nowMs());
      return { name: anyone.name, rights: allRights, endMs: null, limiter };
    }
    const record = parsed === null ? undefined : this.#tokens.get(parsed.id);
    if (parsed === null || record === undefined || !isSameHash(parsed.hash, record.hash))
      return { name: 'a stranger', rights: noRights, isUnknown: true, endMs: null, limiter: null };
    const name = `${record.name} (${parsed.id})`;
    const grant = this.#grantOf(record.roles, { id: parsed.id, label: name });
    return { name, author: record.name, endMs: record.endMs, ...grant };
  }

  #grantOf(names: readonly string[], owner: LimiterOwner): Grant {
    const roles = names.flatMap((name) => this.#roles.get(name) ?? []);
    const key = names.join();
    const rights = this.#rightsCache.get(key) ?? new Rights(roles.flatMap(({ rules }) => rules));
    this.#rightsCache.set(key, rights);
    const limit = largestLimit(roles.map((role) => role.limit));
    const limiter = this.#limiters.of(owner, limit, this.#options.nowMs());
    return { rights, limiter, lacksRole: roles.length < names.length };
  }
}

const bootstrapState: TokenState = {
  name: 'the bootstrap token',
  author: 'bootstrap',
  rights: allRights,
  endMs: null,
  limiter: null,
};

function put<Record>(records: Map<string, Record>, name: string, record: Record | null): void {
  if (record === null) records.delete(name);
  else records.set(name, record);
}
