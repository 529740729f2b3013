import type { OverLimit, TokenProblem } from '@skerry/protocol';
import type { Login } from './jwt/issuers.ts';
import type { RateLimiter } from './rate-limit.ts';
import { allRights, type Rights } from './rights.ts';
import type { Caller } from './table.ts';

/** Delegates to another caller, optionally with its own treatment of requests above the rate limit. */
export class CallerView implements Caller {
  protected target: Caller;
  readonly overLimit: OverLimit | undefined;

  constructor(target: Caller, overLimit?: OverLimit) {
    this.target = target;
    this.overLimit = overLimit;
  }

  get name(): string {
    return this.target.name;
  }

  get author(): string | null {
    return this.target.author ?? null;
  }

  get login(): Login | null {
    return this.target.login ?? null;
  }

  authenticate(): Promise<void> | null {
    return this.target.authenticate?.() ?? null;
  }

  rights(): Rights | null {
    return this.target.rights();
  }

  problem(): TokenProblem | null {
    return this.target.problem();
  }

  limiter(): RateLimiter | null {
    return this.target.limiter();
  }
}

/** Acts with the node's rights, under the name that the caller has now. The history and the audit log still show that name. */
export function cleanupCallerOf({ name, author = null, login = null }: Caller): Caller {
  return { name, author, login, rights: () => allRights, problem: () => null, limiter: () => null };
}

/** The caller of a connection whose JWT can be replaced. Open requests keep this object, so they continue under the new token. */
export class RenewableCaller extends CallerView {
  #isRenewing = false;

  /**
   * Switches to `next` if it is valid and has the same identity, and calls `onRightsChanged` if its roles differ. A connection that has
   * already lost its rights does not regain them, because its watches may have ended.
   */
  async renew(next: Caller, onRightsChanged: () => void): Promise<void> {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    await next.authenticate?.();
    this.#isRenewing = false;
    const [before, after] = [this.rights(), next.rights()];
    if (before === null || after === null || next.login?.identity !== this.login?.identity) return;
    this.target = next;
    if (after !== before) onRightsChanged();
  }
}
