/* Values that have the right form, but would leave a door open. Each function returns the problem, or null. */
import { isUnexpanded, placeholderProblem } from '@skerry/base';
import type { z } from 'zod';

export function refusing(problemOf: (text: string) => string | null): (text: string, context: z.RefinementCtx) => void {
  return (text, context) => {
    const message = problemOf(text);
    if (message !== null) context.addIssue({ code: 'custom', message });
  };
}

export function tokenProblem(token: string): string | null {
  if (/[\r\n]/.test(token)) return 'has several lines, which clients cannot send: give only the token';
  return placeholderProblem(token) ?? (token.length < 16 ? 'must have at least 16 characters' : null);
}

/** Checks the password in an address, or the token that takes the place of a user and a password. */
export function credentialsProblem(address: string): string | null {
  const [, credentials] = /^\s*\w+:\/\/(.*)@/s.exec(address) ?? [];
  if (credentials === undefined) return null;
  const password = credentials.slice(credentials.indexOf(':') + 1);
  const problem = placeholderProblem(isUnexpanded(credentials) ? credentials : password);
  return problem === null ? null : `the password ${problem}`;
}

/** With such a prefix, the audit log would silently miss the keys that the operator means. */
export function auditPrefixProblem(prefix: string): string | null {
  const literal = `${JSON.stringify(prefix)} would audit only keys that begin with exactly that text`;
  if (isUnexpanded(prefix)) return `${literal}, because variables are not expanded: write the value itself`;
  const star = prefix.indexOf('*');
  return star < 0 ? null : `${literal}, because * is not a wildcard: use ${JSON.stringify(prefix.slice(0, star))}`;
}
