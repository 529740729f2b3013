import { tokenReadings } from '@skerry/base';
import type { OverLimit } from '@skerry/protocol';
import { largestLimit, Meter, type RateLimit } from './rate-limit.ts';
import {
  accessPrefix,
  hashOf,
  isSameHash,
  onKey,
  parseToken,
  readRecord,
  type RoleRecord,
  type RuleChange,
  type TokenRecord,
} from './records.ts';
import { allRights, noRights, Rights } from './rights.ts';

/** Who asks, as long as one connection or request lasts. What it may do is looked up each time, since that may change. */
export interface Caller {
  /** For logs. */
  readonly name: string;
  /** The name of its token, which the history records; null: it has none. */
  readonly author?: string | null;
  /** null: nothing any more, see {@link problem}. */
  rights(): Rights | null;
  /** Why it is not let in any more; null: it is. */
  problem(): string | null;
  /** What it has asked of late; null: it may ask as much as it likes. */
  meter(): Meter | null;
  /** What happens to its requests above the rate limit. By default, the kind of the operation decides. */
  readonly overLimit?: OverLimit;
}

/** Whoever asks where there are no rules: everything but the keys of the system itself. */
export const anyone: Caller = { name: 'anyone', rights: () => allRights, problem: () => null, meter: () => null };

export interface AccessOptions {
  /** A token that may do everything, given to the node by its operator; null: none. */
  readonly bootstrapToken: string | null;
  /** The rules are in force, whatever is stored. */
  readonly always: boolean;
  /** Of all callers together where there are no rules; default: none. */
  readonly openLimit?: RateLimit;
  readonly nowMs: () => number;
}

/** What follows of a token from the records of one moment. */
interface Standing {
  readonly name: string;
  readonly author?: string;
  readonly rights: Rights;
  readonly problem: string | null;
  /** From when on it is nothing any more; null: never. */
  readonly endMs: number | null;
  readonly meter: Meter | null;
}

const needed = 'an access token is required: set accessToken, --access-token or SKERRY_ACCESS_TOKEN';
const unknown = 'unknown access token: it was revoked, or belongs to another cluster';

/** Tokens and roles as they are stored at present, and what follows from them. */
export class AccessTable {
  readonly #options: AccessOptions;
  #bootstrapHash: string | null;
  readonly #roles = new Map<string, RoleRecord>();
  readonly #tokens = new Map<string, TokenRecord>();
  /** By the id of the token; '' is everybody where there are no rules. One whose caller is gone goes with its token. */
  readonly #meters = new Map<string, Meter>();
  /** By token ID, until the next change. Building them sorts every rule, and each HTTP request is a new caller. */
  readonly #rights = new Map<string, Rights>();
  #openLimit: RateLimit;
  #isStoredOn = false;
  /** Raised by each change. */
  #version = 0;

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#openLimit = options.openLimit ?? {};
    this.#bootstrapHash = options.bootstrapToken === null ? null : hashOf(options.bootstrapToken);
  }

  /** Settings changed: the token from before is worth nothing any more. */
  configure({ bootstrapToken, openLimit = {} }: Pick<AccessOptions, 'bootstrapToken' | 'openLimit'>): void {
    this.#bootstrapHash = bootstrapToken === null ? null : hashOf(bootstrapToken);
    this.#openLimit = openLimit;
    this.#version++;
  }

  /** Requests that were refused for being too many, by the name of their caller. */
  get refusals(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.#meters, ([id, { refused }]) => [this.#nameOf(id), refused]));
  }

  /** Only who has a token is let in. */
  get isOn(): boolean {
    return this.#options.always || this.#bootstrapHash !== null || this.#isStoredOn;
  }

  get roles(): ReadonlyMap<string, RoleRecord> {
    return this.#roles;
  }

  get tokens(): ReadonlyMap<string, TokenRecord> {
    return this.#tokens;
  }

  /** Takes changes of the stored records. */
  apply(events: readonly RuleChange[]): void {
    for (const { key, value } of events) {
      if (key === onKey) this.#isStoredOn = value !== null;
      const found = key.startsWith(accessPrefix) ? readRecord(key, value) : null;
      if (found?.kind === 'role') put(this.#roles, found.name, found.record);
      else if (found?.kind === 'token') {
        put(this.#tokens, found.name, found.record);
        if (found.record === null) this.#meters.delete(found.name);
      }
    }
    if (events.length > 0) this.#rights.clear();
    this.#version++;
  }

  /** Who comes with this token, let in or not; null: with none. */
  callerOf(text: string | null): Caller {
    const given = text === null ? null : parseToken(text);
    let standing: Standing | null = null;
    let version = -1;
    const look = (): Standing => {
      if (standing !== null && version === this.#version) return standing;
      version = this.#version;
      standing = this.#isBootstrap(text) ? bootstrap : this.#standingOf(given, text !== null);
      return standing;
    };
    const hasEnded = ({ endMs }: Standing): boolean => endMs !== null && endMs <= this.#options.nowMs();
    return {
      get name() {
        return look().name;
      },
      get author() {
        return look().author ?? null;
      },
      rights: () => {
        const found = look();
        return found.problem !== null || hasEnded(found) ? null : found.rights;
      },
      problem: () => {
        const found = look();
        return hasEnded(found) ? `the access token ${found.name} has expired` : found.problem;
      },
      meter: () => look().meter,
    };
  }

  #isBootstrap(text: string | null): boolean {
    const hash = this.#bootstrapHash;
    return text !== null && hash !== null && tokenReadings(text).some((token) => isSameHash(hashOf(token), hash));
  }

  #standingOf(given: ReturnType<typeof parseToken>, isGiven: boolean): Standing {
    if (!this.isOn) {
      const meter = this.#meterOf('', this.#openLimit);
      return { name: anyone.name, rights: allRights, problem: null, endMs: null, meter };
    }
    const record = given === null ? undefined : this.#tokens.get(given.id);
    if (given === null || record === undefined || !isSameHash(given.hash, record.hash))
      return { name: 'a stranger', rights: noRights, problem: isGiven ? unknown : needed, endMs: null, meter: null };
    const roles = record.roles.flatMap((role) => this.#roles.get(role) ?? []);
    const rights = this.#rights.get(given.id) ?? new Rights(roles.flatMap(({ rules }) => rules));
    this.#rights.set(given.id, rights);
    return {
      name: this.#nameOf(given.id),
      author: record.name,
      rights,
      problem: null,
      endMs: record.endMs,
      meter: this.#meterOf(given.id, largestLimit(roles.map(({ limit }) => limit))),
    };
  }

  #nameOf(id: string): string {
    return id === '' ? anyone.name : `${this.#tokens.get(id)?.name} (${id})`;
  }

  /** All connections of a caller share one. */
  #meterOf(id: string, limit: RateLimit): Meter | null {
    if (limit.requestsPerSecond === undefined && limit.bytesPerSecond === undefined) {
      this.#meters.delete(id);
      return null;
    }
    const meter = this.#meters.get(id) ?? new Meter();
    meter.setLimit(limit, this.#options.nowMs());
    this.#meters.set(id, meter);
    return meter;
  }
}

const bootstrap: Standing = {
  name: 'the bootstrap token',
  author: 'bootstrap',
  rights: allRights,
  problem: null,
  endMs: null,
  meter: null,
};

function put<Record>(records: Map<string, Record>, name: string, record: Record | null): void {
  if (record === null) records.delete(name);
  else records.set(name, record);
}
