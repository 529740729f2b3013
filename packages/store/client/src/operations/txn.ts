import { hasTypedSteps, type Operation, type TxnOperation, type Compare } from '@skerry/protocol';
import { expect } from '../answers.ts';
import { wrongKind } from '../arguments.ts';
import type { CallResult } from '../dispatch/call-entry.ts';
import { registerExpiryOf } from '../expiry.ts';
import type { Blocking, WithBlocking } from '../responses.ts';
import type { TxnOptions, WithGlobal } from '../types.ts';
import { checkOptions } from '../unknown-options.ts';
import type { CallRunner } from './call-runner.ts';
import type { TxnStep, TypedTxn, TypedTxnResponse, TypedTxnStep } from './txn-step-types.ts';
import type { Committed, Txn, TxnAction, TxnCompare, TxnResponse } from './txn-types.ts';
import { toTypedOperation, typedStepNames, typedValueOf } from './txn-steps.ts';
import { checkKey, refuseText, toBytes, toBytesOrNull, toChange } from '../values.ts';

/* Converts the conditions of a transaction. A malformed one throws, because a guard that tests something else lets its write through. */

const conditionNames = new Set(['key', 'value', 'version', 'relation']);

interface Fields {
  readonly key: string;
  readonly value?: string | Uint8Array | null;
  readonly version?: unknown;
  readonly relation?: unknown;
}

/**
 * Builds a transaction: `db.txn().if(…).then(…).else(…).commit()`. You can call `if`, `then` and `else` more than once.
 * The builder is not a promise, and awaiting it without `commit()` throws a `TypeError`.
 */
export class TxnBuilder<Result = TxnResponse> {
  readonly #run: (txn: Txn, options: WithGlobal<TxnOptions>) => Promise<unknown>;
  readonly #parts = { if: [] as TxnCompare[], then: [] as TxnStep[], else: [] as TxnStep[] };

  constructor(run: (txn: Txn, options: WithGlobal<TxnOptions>) => Promise<Result>) {
    this.#run = run;
  }

  /** Adds conditions, all of which must hold. */
  if(...compares: readonly TxnCompare[]): this {
    this.#parts.if.push(...compares);
    return this;
  }

  /** Adds operations to run if all conditions hold. Throws a `TypeError` if given a function, as `await` does. */
  then(...actions: readonly TxnAction[]): this;
  then(...steps: readonly TxnStep[]): TxnBuilder<TypedTxnResponse>;
  then(...actions: readonly TxnStep[]): TxnBuilder<unknown> {
    if (actions.some((action) => typeof action === 'function'))
      throw new TypeError('a transaction is not a promise: call commit()');
    this.#parts.then.push(...actions);
    return this;
  }

  /** Adds operations to run if any condition fails. */
  else(...actions: readonly TxnAction[]): this;
  else(...steps: readonly TxnStep[]): TxnBuilder<TypedTxnResponse>;
  else(...actions: readonly TxnStep[]): TxnBuilder<unknown> {
    this.#parts.else.push(...actions);
    return this;
  }

  /** Runs the transaction. */
  commit<B extends Blocking = undefined>(
    options: WithBlocking<WithGlobal<TxnOptions>, B> = {},
  ): Promise<Committed<Result, B>> {
    return this.#run(this.#parts as Txn, options) as Promise<Committed<Result, B>>;
  }
}

const txnNames = new Set(['if', 'then', 'else']);

/** The known fields of each kind of step, by the field that holds its key. The first of these fields in a step decides. */
const stepNames: Readonly<Record<string, ReadonlySet<string>>> = {
  get: new Set(['get']),
  delete: new Set(['delete']),
  set: new Set(['set', 'value', 'lease', 'flags', 'expiresInMs', 'expiresAtMs']),
  ...typedStepNames,
};
const verbs = Object.keys(stepNames);

/** Throws a `TypeError` for an unknown field of a transaction, and for an unknown kind of step. */
export function checkTxnNames(txn: TypedTxn): void {
  checkOptions('A transaction', txn, txnNames);
  if (txn.if !== undefined && !Array.isArray(txn.if)) throw wrongKind('if', 'an array of conditions', txn.if);
  for (const condition of txn.if ?? []) checkOptions('A condition of a transaction', condition, conditionNames);
  for (const branch of [txn.then, txn.else])
    for (const step of branch ?? [])
      checkOptions('A step of a transaction', step, stepNames[verbOf(step)] as ReadonlySet<string>);
}

function verbOf(step: TxnStep): string {
  if (typeof step !== 'object' || step === null) throw wrongKind('a transaction step', 'an object', step);
  const verb = verbs.find((name) => name in step);
  if (verb === 'set' && !('value' in step) && ('add' in step || 'remove' in step))
    throw new TypeError('{ set: key, value } writes a plain value; to update a set, use { setOf: key, add: element }');
  if (verb !== undefined) return verb;
  if ('document' in step)
    throw new TypeError(
      "a transaction cannot update a document; use a map, or read it with { read: key, type: 'document' }",
    );
  throw new TypeError(
    `a transaction step must have its key in one of the fields ${verbs.join(', ')}; got { ${Object.keys(step).join(', ')} }`,
  );
}

/** Implements `Client.txn`. */
export async function runTxn(
  calls: CallRunner,
  txn: TypedTxn,
  options: WithGlobal<TxnOptions>,
): Promise<TxnResponse<unknown>> {
  const operation = txnOperation(txn);
  const result = await calls.ask(operation, options);
  const response = toTxnResponse(result);
  if (response.outcome === 'applied')
    noteResults(calls, operation, { ...response, lacksSession: result.lacksSession === true });
  const { settlement } = result;
  const short = settlement.kind === 'expired' ? undefined : expect(settlement.answer, 'txn').short;
  // Without typed steps, `short` is always empty, and the response compares equal to a literal without it.
  return Object.defineProperty(response, 'short', { value: short ?? [], enumerable: hasTypedSteps(operation) });
}

function noteResults(
  calls: CallRunner,
  operation: Extract<Operation, { readonly kind: 'txn' }>,
  {
    results,
    succeeded,
    behind,
    lacksSession,
    region = null,
  }: TxnResponse<unknown> & { readonly lacksSession: boolean },
): void {
  const steps = succeeded ? operation.then : operation.otherwise;
  const isRead = ({ kind }: TxnOperation): boolean => kind === 'get' || kind === 'read';
  // A transaction that has written must report its outcome.
  if (lacksSession && steps.every(isRead)) calls.requireCurrent(results, region);
  for (const [at, result] of results.entries()) {
    const step = steps[at] as TxnOperation;
    if (!isRead(step)) calls.wrote(result.key, { ...result, region }, step.kind);
    else if (behind !== true) calls.saw(result.key, { ...result, region });
  }
}

/** Converts a transaction to its wire operation. */
function txnOperation({
  if: conditions = [],
  then = [],
  else: otherwise = [],
}: TypedTxn): Extract<Operation, { readonly kind: 'txn' }> {
  return {
    kind: 'txn',
    compares: [...conditions].flatMap(toCompares),
    then: then.map(toTxnOperation),
    otherwise: otherwise.map(toTxnOperation),
  };
}

/** Converts the result of a transaction's call to the public response. */
function toTxnResponse({ settlement, ticket, region, behind }: CallResult): TxnResponse<unknown> {
  if (settlement.kind === 'expired') {
    const outcome = settlement.outcome ?? 'undecided';
    return {
      valid: false,
      timeout: true,
      outcome,
      succeeded: false,
      results: [],
      region,
      ...(ticket === null ? {} : { ticket }),
    };
  }
  const answer = expect(settlement.answer, 'txn');
  const { timeout, outcome, succeeded } = answer;
  const results = answer.results.map(({ view, ...result }) => {
    const shown =
      view === undefined ? toChange(result, 'text') : { ...result, ...typedValueOf(result.key, view, region) };
    return (shown.view === undefined ? shown : refuseText(shown, 'value')) as TxnResponse<unknown>['results'][number];
  });
  const its = answer.ticket ?? ticket;
  return {
    valid: outcome === 'applied' && !timeout,
    timeout,
    outcome,
    succeeded,
    results,
    region,
    ...(its === null ? {} : { ticket: its }),
    ...(answer.replicatedTo === undefined ? {} : { replicatedTo: answer.replicatedTo }),
    ...(behind ? { behind: true } : {}),
  };
}

function toTxnOperation(step: TxnStep): TxnOperation {
  const verb = verbOf(step);
  if (verb in typedStepNames) return toTypedOperation(step as TypedTxnStep, verb);
  const action = step as TxnAction;
  if ('get' in action) return { kind: 'get', key: checkKey(action.get) };
  if ('delete' in action) return { kind: 'delete', key: checkKey(action.delete) };
  const set = { kind: 'set' as const, key: checkKey(action.set), value: toBytes(action.value) };
  const { lease, flags } = action;
  const expiry = registerExpiryOf(action);
  return {
    ...set,
    ...(lease !== undefined && { lease }),
    ...(flags !== undefined && { flags }),
    ...(expiry && { expiry }),
  };
}

/** A condition with both a value and a version needs both to hold. */
function toCompares(condition: TxnCompare): Compare[] {
  if (typeof condition !== 'object' || condition === null)
    throw wrongKind('a condition of a transaction', 'an object', condition);
  const { value, version, relation = null }: Fields = condition;
  const key = checkKey(condition.key);
  const place = `the condition on ${JSON.stringify(key)}`;
  const compares: Compare[] = [];
  if ('value' in condition) compares.push({ kind: 'value', key, equals: toBytesOrNull(value as string, 'value') });
  if (version !== undefined) compares.push(versionCompare(key, { version, relation: relation ?? '=' }, place));
  else if (compares.length === 0)
    throw new TypeError(
      `${place} has no value or version; use version: null for a missing key, and add relation: '>' for an existing one`,
    );
  else if (relation !== null && relation !== '=')
    throw new TypeError(`${place} has a relation but no version; a value can only be tested for equality`);
  return compares;
}

function versionCompare(
  key: string,
  { version, relation }: Pick<Fields, 'version' | 'relation'>,
  place: string,
): Compare {
  if (version !== null && typeof version !== 'string')
    throw wrongKind(`${place}: version`, 'a string, or null for a missing key', version);
  if (relation !== '<' && relation !== '=' && relation !== '>')
    throw wrongKind(`${place}: relation`, "'<', '=' or '>'", relation);
  return { kind: 'version', key, relation, version };
}
