import type { TokenProblem } from '@skerry/protocol';
import type { RateLimiter } from '../rate-limit.ts';
import type { Rights } from '../rights.ts';
import { invalidToken, type AccessTable, type Caller, type Grant } from '../table.ts';
import { quote, unusableClaims } from './claims.ts';
import type { Login, Signature } from './issuers.ts';
import { dependsOnRules, problemOf, type Jwt, type Refusal } from './jwt.ts';

export interface JwtCallerHost {
  readonly table: AccessTable;
  readonly nowMs: () => number;
  /** Called when a verification has finished. `refusal` is null if the token was accepted. */
  readonly onVerified: (refusal: Refusal | null) => void;
}

interface LoginGrant extends Grant {
  readonly login: Login;
  readonly signature: Signature;
}

const unverified: Refusal = { reason: 'signature', detail: 'the token has not been verified yet' };

/** The caller with a JWT. Its signature is verified once. Everything else is checked again after each change of the rules. */
export class JwtCaller implements Caller {
  readonly #jwt: Jwt | Refusal;
  readonly #host: JwtCallerHost;
  /** The anonymous caller, which is used while access control is off. */
  readonly #anonymous: Caller;
  #signature: Signature | Refusal = unverified;
  #verification: Promise<void> | null = null;
  #grant: LoginGrant | Refusal = unverified;
  /** The version of the rules from which `#grant` was derived. */
  #version = -1;
  /** The last login that the token had. It still names the caller after the token has lost its rights. */
  #login: Login | null = null;

  constructor(jwt: Jwt | Refusal, host: JwtCallerHost) {
    this.#jwt = jwt;
    this.#host = host;
    this.#anonymous = host.table.callerOf(null);
  }

  get name(): string {
    const { login } = this;
    if (login === null) return this.#anonymous.name;
    return login.author === `${login.issuer}:${login.subject}` ? login.author : `${login.author} (${login.subject})`;
  }

  get author(): string | null {
    return this.login?.author ?? null;
  }

  get login(): Login | null {
    if (!this.#host.table.isOn) return null;
    this.#currentGrant();
    return this.#login;
  }

  /** Why the token is refused at present; null if it is accepted. */
  get refusal(): Refusal | null {
    const grant = this.#currentGrant();
    return 'reason' in grant ? grant : null;
  }

  /**
   * A rejected token is verified again on each attempt, because its issuer or key may have been added since, or its
   * validity may have begun.
   */
  authenticate(): Promise<void> | null {
    return this.problem() === null ? null : (this.#verification ??= this.#verify());
  }

  rights(): Rights | null {
    if (!this.#host.table.isOn) return this.#anonymous.rights();
    const grant = this.#currentGrant();
    return 'reason' in grant || this.#problemOf(grant) !== null ? null : grant.rights;
  }

  problem(): TokenProblem | null {
    return this.#host.table.isOn ? this.#problemOf(this.#currentGrant()) : null;
  }

  limiter(): RateLimiter | null {
    if (!this.#host.table.isOn) return this.#anonymous.limiter();
    const grant = this.#currentGrant();
    return 'reason' in grant ? null : grant.limiter;
  }

  #problemOf(grant: LoginGrant | Refusal): TokenProblem | null {
    const { table } = this.#host;
    if (!('reason' in grant)) return grant.lacksRole === true ? table.undecidedProblem() : null;
    return (dependsOnRules(grant) ? table.undecidedProblem() : null) ?? invalidToken(problemOf(grant));
  }

  async #verify(): Promise<void> {
    const jwt = this.#jwt;
    this.#signature = await ('reason' in jwt ? Promise.resolve(jwt) : this.#host.table.issuers.verify(jwt));
    this.#verification = null;
    this.#version = -1;
    this.#host.onVerified(this.refusal);
  }

  #currentGrant(): LoginGrant | Refusal {
    const { table, nowMs } = this.#host;
    const grant = this.#grant;
    const hasLapsed = !('reason' in grant) && (grant.login.endMs <= nowMs() || !table.issuers.trusts(grant.signature));
    if (this.#version === table.version && !hasLapsed) return grant;
    this.#version = table.version;
    return (this.#grant = this.#evaluate());
  }

  #evaluate(): LoginGrant | Refusal {
    const [jwt, signature] = [this.#jwt, this.#signature];
    if ('reason' in jwt) return jwt;
    if ('reason' in signature) return signature;
    const { table } = this.#host;
    const login = table.issuers.loginOf(jwt, signature);
    if ('reason' in login) return login;
    this.#login = login;
    if (login.roles.length > 0) return { login, signature, ...table.grantOf(login) };
    const detail = `no binding of issuer ${login.issuer} matches the claims of ${quote(login.subject)}`;
    const hints = unusableClaims(jwt.claims);
    return { reason: 'binding', detail: [detail, ...hints].join('; '), hints };
  }
}
