import { expiryProblem, isSystemKey, type ClientRequest, type Expiry } from '@skerry/api';
import { badRequest, type Refusal } from '../node/refusals.ts';
import type { Machine } from '../state/machine.ts';

type Operation = ClientRequest['operation'];

/** The fields of an operation, or of a step of a transaction, that decide whether it can have a deadline. */
interface Write {
  readonly key: string;
  readonly expiry?: Expiry;
  readonly lease?: string;
  readonly newValue?: Uint8Array | null;
  readonly change?: { readonly type: string };
  readonly changes?: readonly { readonly type: string }[];
}

const noWrites: readonly Write[] = [];

function writesWithExpiry(operation: Operation): readonly Write[] {
  if (operation.kind === 'txn')
    return [...operation.then, ...operation.otherwise].filter((step: Write) => step.expiry !== undefined);
  return 'expiry' in operation && operation.expiry !== undefined ? [operation] : noWrites;
}

function hasDeadlines(operation: Operation): boolean {
  return writesWithExpiry(operation).length > 0;
}

/** Checks the deadlines as the caller gave them, so call it before {@link withAbsoluteDeadlines}. */
export function refusalOfDeadlines(operation: Operation): Refusal | null {
  for (const write of writesWithExpiry(operation)) {
    const problem = targetProblem(write) ?? expiryProblem(write.expiry as Expiry);
    if (problem === null) continue;
    const place = operation.kind === 'txn' ? `the step on ${JSON.stringify(write.key)} is invalid: ` : '';
    return badRequest(place + problem);
  }
  return null;
}

/** A plain write keeps the lock that a Consul session has on its key, and the key's expiry would end that lock. */
export function refusalOfLockedKeys(operation: Operation, { values, leases }: Machine): Refusal | null {
  if (leases.earliestExpiryMs === Number.POSITIVE_INFINITY) return null;
  for (const { key, expiry } of writesWithExpiry(operation)) {
    const record = expiry?.kind === 'never' ? null : values.read(key);
    if (record !== null && values.keptSession(record, record.value) !== null)
      return badRequest('a session holds the lock of the key, so it cannot have a deadline; release the lock first');
  }
  return null;
}

function targetProblem({ key, lease, newValue, change, changes = [] }: Write): string | null {
  if (isSystemKey(key)) return 'a system key cannot have a deadline';
  if (lease !== undefined) return 'a key can have a lease or a deadline, but not both';
  if (newValue === null) return 'a swap that deletes its key cannot have a deadline';
  const isBounded = [change, ...changes].some((one) => one?.type === 'boundedCounter');
  return isBounded ? 'a bounded counter cannot have a deadline' : null;
}

/** Turns durations into times, so that waiting and forwarding do not move a deadline. */
export function withAbsoluteDeadlines(request: ClientRequest, clocks: { wallMs(): number }): ClientRequest {
  const { operation } = request;
  if (!hasDeadlines(operation)) return request;
  const nowMs = Math.max(0, Math.floor(clocks.wallMs()));
  const resolve = <T extends Write>(write: T): T =>
    write.expiry?.kind === 'in' ? { ...write, expiry: { kind: 'at', ms: nowMs + write.expiry.ms } } : write;
  if (operation.kind !== 'txn') return { ...request, operation: resolve(operation as Operation & Write) };
  return {
    ...request,
    operation: { ...operation, then: operation.then.map(resolve), otherwise: operation.otherwise.map(resolve) },
  };
}
