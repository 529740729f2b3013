import { programResultBytes, programWrites, type ProgramAnswer, type ProgramStep } from '@skerry/api';
import {
  checkDatacenter,
  confirmed,
  contactHeaders,
  contactOf,
  lastContactMs,
  type ConsulRequest,
  type Reply,
} from './endpoint.ts';
import { nsPerMs, quote } from './go-text.ts';
import type { Json } from './json-output.ts';
import { entryJson, failingStep, failureTextOf, isWriteVerb, stepsOf, type KvOperation } from './kv-steps.ts';
import { parseReadOptions } from './read-options.ts';
import { checkKey } from './target.ts';
import { ConsulError, unsupported } from './errors.ts';
import { JsonInput } from './json-input.ts';

export const operationsMax = 64;

/** An operation and its place in the program. */
interface Planned {
  readonly operation: KvOperation;
  /** The position of its first step. */
  readonly first: number;
  /** Empty if the operation is invalid. */
  readonly steps: readonly ProgramStep[];
}

interface Failure {
  readonly OpIndex: number;
  readonly What: string;
  /** Consul finds some failures before it runs a transaction, and then reports only those. */
  readonly isEarly: boolean;
}

type Outcome = Pick<ProgramAnswer, 'results' | 'failures'>;

export async function runTransaction(request: ConsulRequest): Promise<Reply> {
  const { valueBytesMax, keyBytesMax } = request.host.limits();
  const operations = parseTransaction(await request.body(valueBytesMax, 'limits.valueBytesMax'));
  for (const { key } of operations) checkKey(key, keyBytesMax);
  const plan = planOf(operations);
  if (operations.some(({ verb }) => isWriteVerb(verb))) {
    checkDatacenter(request);
    return replyOf(plan, await run(request, plan, true), {});
  }
  const options = parseReadOptions(request.query);
  checkDatacenter(request, { isStaleKeyRead: options.isStale });
  const contact = contactOf(request.host, options);
  const LastContact = BigInt(lastContactMs(contact)) * nsPerMs;
  const meta = { Index: 0, LastContact, KnownLeader: contact.hasLeader, ConsistencyLevel: '' };
  return { ...replyOf(plan, await run(request, plan, contact === confirmed), meta), headers: contactHeaders(contact) };
}

function planOf(operations: readonly KvOperation[]): Planned[] {
  let next = 0;
  return operations.map((operation) => {
    const steps = (lacksKey(operation) ? null : stepsOf(operation)) ?? [];
    next += steps.length;
    return { operation, first: next - steps.length, steps };
  });
}

function lacksKey({ verb, key }: KvOperation): boolean {
  return key === '' && verb !== 'delete-tree';
}

async function run({ node }: ConsulRequest, plan: readonly Planned[], consistent: boolean): Promise<Outcome> {
  const steps = plan.flatMap((planned) => planned.steps);
  if (steps.length === 0) return { results: [], failures: [] };
  if (!programWrites(steps)) return node.read('program', { kind: 'program', steps, consistent });
  // With an invalid operation, the others run only to find their own failures.
  const valid = plan.filter((planned) => planned.steps.length > 0);
  if (valid.length < plan.length) steps.push(failingStep(valid[0]?.operation.key || '/'));
  return node.write('program', { kind: 'program', steps, consistent });
}

function replyOf(plan: readonly Planned[], outcome: Outcome, meta: Record<string, Json>): Reply {
  const failures = plan.flatMap((planned, at) => failureOf(planned, at, outcome) ?? []);
  if (failures.length > 0) {
    const reported = failures.some(({ isEarly }) => isEarly) ? failures.filter(({ isEarly }) => isEarly) : failures;
    return {
      status: 409,
      json: { Results: null, Errors: reported.map(({ OpIndex, What }) => ({ OpIndex, What })), ...meta },
    };
  }
  const Results = plan.flatMap(({ first, steps }) => {
    const result = outcome.results[first + steps.length - 1];
    return result?.kind === 'entries' ? result.entries.map((entry) => ({ KV: entryJson(entry) })) : [];
  });
  return { json: { Results, Errors: null, ...meta }, heldBytes: programResultBytes(outcome) };
}

function failureOf({ operation, first, steps }: Planned, OpIndex: number, { failures }: Outcome): Failure | null {
  if (lacksKey(operation)) return { OpIndex, What: 'Must provide key', isEarly: true };
  if (steps.length === 0) return { OpIndex, What: `unknown KV verb ${quote(operation.verb)}`, isEarly: false };
  const failure = failures.find(({ step }) => step >= first && step < first + steps.length);
  if (failure === undefined) return null;
  return { OpIndex, What: failureTextOf(operation, failure), isEarly: failure.reason === 'lockDelay' };
}

/** Reads the body of `PUT /v1/txn`. */
export function parseTransaction(body: Uint8Array): KvOperation[] {
  const items = JsonInput.parse(body, 'Failed to parse body').items('api.TxnOps');
  if (items.length > operationsMax)
    throw new ConsulError(413, `Transaction contains too many operations (${items.length} > ${operationsMax})`);
  return items.flatMap((item) => {
    const readers = { KV: operationOf, Node: refuseCatalog, Service: refuseCatalog, Check: refuseCatalog };
    return item.fields(readers, { goType: 'api.TxnOp', path: 'TxnOp', strict: true }).KV ?? [];
  });
}

function operationOf(input: JsonInput): KvOperation | null {
  if (input.isNull) return null;
  const { Verb, Key, Value, Flags, Index, Session } = input.fields(
    {
      Verb: (field) => field.string('api.KVOp'),
      Key: (field) => field.string(),
      Value: (field) => field.bytes(),
      Flags: (field) => field.uint64(),
      Index: (field) => field.uint64(),
      Session: (field) => field.string(),
      Namespace: refuseScope,
      Partition: refuseScope,
    },
    { goType: 'api.KVTxnOp', path: 'KVTxnOp.KV', strict: true },
  );
  return { verb: Verb, key: Key, value: Value, flags: Flags, index: Index, session: Session };
}

function refuseCatalog(field: JsonInput): void {
  if (!field.isNull) throw unsupported('catalog operations in a transaction');
}

function refuseScope(field: JsonInput): void {
  if (field.string() !== '') throw unsupported('namespaces or admin partitions');
}
