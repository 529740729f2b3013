import { compareText } from '@skerry/base';
import type { AccessRule } from '../rights.ts';
import type { AccessTable } from '../table.ts';
import { mismatchOf } from './claims.ts';
import type { Login } from './issuers.ts';
import { JwtCaller } from './jwt-caller.ts';
import { parseJwt, type Refusal } from './jwt.ts';

/** The response of `POST /v1/access/explain`. */
export interface Explanation {
  /** Null if the token is accepted. */
  readonly refusal: Refusal | null;
  /** Null unless the token is valid, whether or not a binding matches. */
  readonly login: Login | null;
  /** The bindings of the login's issuer. `mismatch` is null for those that match. */
  readonly bindings: readonly {
    readonly name: string;
    readonly roles: readonly string[];
    readonly mismatch: string | null;
  }[];
  readonly rules: readonly AccessRule[];
}

/** Authenticates a token as any API would, and returns the reasons. */
export async function explain(text: string, table: AccessTable, nowMs: () => number): Promise<Explanation> {
  const jwt = parseJwt(text);
  const caller = new JwtCaller(jwt, { table, nowMs, onVerified: () => {} });
  await caller.authenticate();
  const { login, refusal } = caller;
  const claims = 'reason' in jwt ? {} : jwt.claims;
  const bindings = [...table.issuers.bindings]
    .filter(([, { issuer }]) => issuer === login?.issuer)
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([name, { roles, claims: conditions }]) => ({
      name,
      roles,
      mismatch: conditions.map((condition) => mismatchOf(claims, condition)).find((why) => why !== null) ?? null,
    }));
  return { refusal, login, bindings, rules: caller.rights()?.rules ?? [] };
}
