import { unlimitedWait } from '@skerry/base';
import { SkerryError, type CallOptions, type Client, type ClientLimits } from '@skerry/client';

/** The calls of a client that plans and applies use. */
export type Store = Pick<
  Client,
  'get' | 'list' | 'txn' | 'delete' | 'validate' | 'history' | 'replicated' | 'inRegion' | 'home' | 'limits'
> &
  Partial<Pick<Client, 'changeRules'>>;

export type Limits = Pick<ClientLimits, 'keyBytesMax' | 'valueBytesMax' | 'txnOperationsMax' | 'frameBytesMax'>;

/** A client knows no limits while it reconnects. The defaults then stand in, and the node still enforces its own. */
export function limitsOf({ limits }: Pick<Store, 'limits'>): Limits {
  return limits ?? { keyBytesMax: 1_024, valueBytesMax: 2 ** 19, txnOperationsMax: 512, frameBytesMax: 2 ** 22 };
}

/** How long each request may take. It returns its timeout, which delivery reports itself, and a client's timeout does not apply. */
export function waitOf({
  blocking,
  timeoutMs,
}: Pick<CallOptions, 'blocking' | 'timeoutMs'>): Pick<CallOptions, 'blocking' | 'timeoutMs'> {
  if (timeoutMs === undefined) return blocking === false ? { blocking } : unlimitedWait;
  if (blocking !== true) return { blocking: false, timeoutMs };
  throw new TypeError('blocking: true waits without a limit, so it excludes timeoutMs; remove one of the two');
}

/** The options that go to the client with each request. */
export function callOptionsOf({ signal, failover, regions, ...wait }: CallOptions): CallOptions {
  return {
    ...waitOf(wait),
    ...(signal !== undefined && { signal }),
    ...(failover !== undefined && { failover }),
    ...(regions !== undefined && { regions }),
  };
}

/** The option of a write that may change protected or frozen keys. */
export function bypassOptionOf({ bypass }: { readonly bypass?: string | undefined }): { readonly bypass?: string } {
  return bypass === undefined ? {} : { bypass };
}

/** A read that timed out has no value, which must not pass for a missing key. */
export function inTime<Read extends { readonly timeout: boolean }>(
  read: Read,
  prefix: string,
  { regions = 1 }: CallOptions = {},
): Read {
  if (!read.timeout) return read;
  const where = regions === 1 ? '' : ', which waits for other regions because of --wait-regions';
  throw new SkerryError({
    code: 'TIMEOUT',
    detail: `while reading ${prefix}${where}; nothing was changed`,
    definite: true,
  });
}

/** The rights on a record are those on its whole prefix, so the node's refusal is restated in terms of the prefix. */
export function explainForbidden(error: unknown, right: 'read' | 'write', prefix: string): never {
  if (!(error instanceof SkerryError) || error.code !== 'FORBIDDEN' || !error.definite) throw error;
  // A bypass, and skipping or changing schemas, need a right of their own, which the node has named.
  if (['operate', 'schema', 'bypass'].includes(error.details.action ?? '')) throw error;
  const detail = `the token needs "${right}" on all of ${JSON.stringify(prefix)}; ${error.detail}`;
  throw new SkerryError({ code: 'FORBIDDEN', detail, details: { action: right }, region: error.region });
}
