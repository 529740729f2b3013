/** A session is a lease whose name is this prefix and the session's ID. */
export const leasePrefix = 'consul.';
/** The name of a lease that no session has. */
const noSession = `${leasePrefix}none`;

/** Consul's message for an ID that cannot be a session's, or null if it is well-formed. */
export function sessionIdProblem(id: string): string | null {
  const problem = uuidProblem(id);
  return problem === null ? null : `failed session lookup: index error: ${problem}`;
}

export function leaseOf(id: string): string {
  return uuidProblem(id) === null ? leasePrefix + id.toLowerCase() : noSession;
}

/** Undefined if there is no lease, or it is not a session. */
export function sessionIdOf(lease: string | undefined): string | undefined {
  return lease?.startsWith(leasePrefix) === true ? lease.slice(leasePrefix.length) : undefined;
}

function uuidProblem(id: string): string | null {
  if (id.length !== 36) return 'UUID must be 36 characters';
  const digits = id.replaceAll('-', '');
  if (digits.length < 32) return `UUID should have maximum of 4 hyphens; got ${id.length - digits.length}`;
  if (digits.length % 2 !== 0) return 'Input (without hyphens) must be even length';
  const [wrong] = /[^0-9a-f]/iu.exec(digits) ?? [];
  if (wrong === undefined) return null;
  const point = (wrong.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return `Invalid UUID: encoding/hex: invalid byte: U+${point} '${wrong}'`;
}
