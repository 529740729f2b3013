import { SkerryError, type Voters } from '@skerry/client';

/** The value of a vote key. */
export interface VoteValue {
  /** Identifies one attempt to acquire the lock. If two attempts split the votes, the lower ID has priority. */
  readonly id: string;
  /** The name that the contender gave itself. */
  readonly holder: string | null;
  /** The fencing token, once the contender has had a majority. */
  readonly token: string | null;
}

const infix = '@global/';
/** A token has as many digits as a key's version, so that global and regional tokens can be compared. */
const tokenDigits = 28;

/** The keys of one global lock. They start with the key of the regional lock, so that one access rule covers both. */
export class LockKeys {
  /**
   * A multi-value register with the latest fencing tokens. A write replaces only the lower tokens that its writer has read, so no merge
   * can lower the maximum, whatever the clocks show.
   */
  readonly tokens: string;
  readonly #prefix: string;

  constructor(key: string) {
    if (key.includes(infix))
      throw new SkerryError({ code: 'BAD_REQUEST', detail: `the name of a global lock cannot contain "${infix}"` });
    this.#prefix = `${key}${infix}`;
    this.tokens = `${this.#prefix}token`;
  }

  /**
   * Returns the key of a region's vote. Only one incarnation of one region ever writes it. Replication returns the
   * votes of earlier incarnations to a rebuilt region, and they must neither block nor overwrite a new vote. An
   * eviction does not delete the key (`replica/src/leases/lost-leases.ts`).
   */
  vote({ region, incarnation }: Voters): string {
    return `${this.#prefix}vote/${region}/${incarnation.toString(16)}`;
  }
}

/** A value that no contender wrote counts as the vote of an unknown rival. */
export function parseVote(text: string): VoteValue {
  const textOf = (value: unknown): string | null => (typeof value === 'string' ? value : null);
  try {
    const { id, holder, token } = JSON.parse(text) as Record<string, unknown>;
    return { id: textOf(id) ?? '', holder: textOf(holder), token: textOf(token) };
  } catch {
    return { id: '', holder: null, token: null };
  }
}

export function highestToken(values: readonly string[]): string {
  return values.reduce((a, b) => (b > a && b.length === tokenDigits && /^[0-9a-f]+$/.test(b) ? b : a), '');
}

export function tokenAfter(token: string): string {
  return (BigInt(`0x0${token}`) + 1n).toString(16).padStart(tokenDigits, '0');
}
