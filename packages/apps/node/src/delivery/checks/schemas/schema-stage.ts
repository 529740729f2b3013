import type { RegionId } from '@skerry/base';
import { candidateLimits, prefixSchemaName } from '@skerry/delivery-records';
import {
  allSteps,
  validateEntriesMax,
  violationText,
  type TxnOperation,
  type ValidateOperation,
  type Violation,
} from '@skerry/protocol';
import type { Answer, ClientRequest, NodeAnswer } from '@skerry/replica';
import { refusalOfWrite, type RetryContext } from '../retry-refusal.ts';
import { branchesOf, changesSchemas, confirmedChanges } from '../record-access/schema-changes.ts';
import { pollUntil } from '../../../runtime/poll.ts';
import { candidateValues, prefixOfStart } from './candidate-values.ts';
import { PrefixSchemas } from './prefix-schemas.ts';
import { parseChanges, type ParsedChange } from './record-changes.ts';
import { inForceMsMax, type Replacements } from './schema-table.ts';
import type { ValidationOptions } from './schema.ts';
import type { KeyedValue, Schemas } from './schemas.ts';
import type { NodeRuntime } from '../../../runtime/runtime.ts';

type Operation = ClientRequest['operation'];
type ErrorAnswer = Extract<Answer, { kind: 'error' }>;

export interface StageContext extends ValidationOptions, Omit<RetryContext, 'region'> {
  /** Decides and audits whether the caller may start a rollout whose candidate violates the schemas of these keys. */
  readonly mayViolate: (keys: readonly string[]) => boolean;
}

/** A violation by the value at the index `at`. */
interface Found {
  readonly at: number;
  readonly key: string;
  readonly violation: Violation;
}

/** The values that a request can write, and those that instances could run because of it. */
interface Values {
  readonly written: readonly KeyedValue[];
  readonly candidates: readonly KeyedValue[];
}

/** An error lists this many violations, and counts the rest. */
const listedMax = 3;
/** A key in a candidate can be as long as its record. Errors and the audit log show this much of it. */
const keyLengthMax = 1_024;

/** The part of the admit stage that keeps a write, or the candidate of a rollout, from violating a schema (I21). */
export class SchemaStage {
  readonly #schemas: Schemas;
  readonly #region: RegionId;
  readonly #runtime: NodeRuntime;

  constructor(schemas: Schemas, { region, runtime }: { readonly region: RegionId; readonly runtime: NodeRuntime }) {
    this.#schemas = schemas;
    this.#region = region;
    this.#runtime = runtime;
  }

  /** True if the operation must pass {@link check}. */
  appliesTo(operation: Operation): boolean {
    const { table } = this.#schemas;
    if (operation.kind === 'validate' || changesSchemas(operation)) return true;
    if (table.isEmpty) return false;
    return valuesOf(operation).some(({ key }) => table.matching(key).length > 0 || prefixOfStart(key) !== null);
  }

  /** Returns the response to the request, or null if the request may proceed to the core. */
  async check(request: ClientRequest, context: StageContext): Promise<Answer | null> {
    const { operation } = request;
    if (operation.kind === 'validate') return this.#validate(operation, context);
    const values = changesSchemas(operation)
      ? await this.#checkRecords(operation, context)
      : withCandidates(valuesOf(operation));
    const refusal = 'kind' in values ? values : await this.#refusalOf(values, context);
    if (refusal?.code !== 'SCHEMA_VIOLATION') return refusal;
    return refusalOfWrite(request, refusal, { ...context, region: this.#region });
  }

  /** Resolves when this node enforces the schema records that the operation has changed. Null if it does already. */
  untilInForce(operation: Operation, answer: NodeAnswer): Promise<void> | null {
    const changes = confirmedChanges(operation, answer) ?? [];
    const isInForce = (): boolean => changes.every((change) => this.#schemas.table.reflects(change));
    return isInForce() ? null : pollUntil(isInForce, inForceMsMax, this.#runtime);
  }

  /** Checks the schema records that an operation writes, even if it skips schemas. Each branch's values get the records of that branch. */
  async #checkRecords(operation: Operation, context: StageContext): Promise<Values | ErrorAnswer> {
    const branches: Values[] = [];
    for (const steps of branchesOf(operation)) {
      const changes = parseChanges(steps);
      if (!Array.isArray(changes)) return changes;
      const refusal = await this.#compile(changes, context);
      if (refusal !== null) return refusal;
      if (!('skipSchema' in operation)) branches.push(valuesOfBranch(steps, changes));
    }
    return {
      written: branches.flatMap(({ written }) => written),
      candidates: branches.flatMap(({ candidates }) => candidates),
    };
  }

  async #compile(changes: readonly ParsedChange[], context: StageContext): Promise<ErrorAnswer | null> {
    for (const { prefix, record } of changes) {
      for (const one of record?.schemas ?? []) {
        if (one.schema === null) continue;
        const compiled = await this.#schemas.compile(one.schema, context);
        if (compiled.kind === 'error') return compiled;
        if (compiled.problem === null) continue;
        const detail = `the schema ${JSON.stringify(prefixSchemaName(prefix, one))} cannot be used: ${compiled.problem}`;
        return { kind: 'error', code: 'BAD_REQUEST', detail };
      }
    }
    return null;
  }

  async #validate({ entries }: ValidateOperation, context: StageContext): Promise<Answer> {
    if (entries.length > validateEntriesMax) {
      const detail = `one request can validate at most ${validateEntriesMax} values, not ${entries.length}`;
      return { kind: 'error', code: 'LIMIT_EXCEEDED', detail };
    }
    const results = await this.#schemas.check(entries, context);
    return Array.isArray(results) ? { kind: 'validation', results } : results;
  }

  async #refusalOf({ written, candidates }: Values, context: StageContext): Promise<ErrorAnswer | null> {
    const found = await this.#violationsOf([...written, ...candidates], context);
    if (!Array.isArray(found)) return found;
    if (found.length === 0) return null;
    const direct = found.filter(({ at }) => at < written.length);
    if (direct.length > 0) return { kind: 'error', code: 'SCHEMA_VIOLATION', detail: detailOf(direct) };
    // The caller's rights alone decide whether a rollout's candidate may violate a schema.
    if (context.mayViolate([...new Set(found.map(({ key }) => key))].slice(0, candidateLimits.keysMax))) return null;
    const detail = `${detailOf(found)}. A rollout of such a value requires a role that allows "operate"`;
    return { kind: 'error', code: 'SCHEMA_VIOLATION', detail };
  }

  async #violationsOf(values: readonly KeyedValue[], context: StageContext): Promise<Found[] | ErrorAnswer> {
    const { version } = this.#schemas.table;
    const before = this.#schemasOf(values);
    const results = await this.#schemas.check(values, context);
    if (!Array.isArray(results)) return results;
    // The node may have learned of another schema for these keys meanwhile.
    if (version !== this.#schemas.table.version && [...this.#schemasOf(values)].some((one) => !before.has(one)))
      return this.#violationsOf(values, context);
    return values.flatMap(
      ({ key }, at) =>
        results[at]?.violations.map((violation) => ({ at, key: key.slice(0, keyLengthMax), violation })) ?? [],
    );
  }

  #schemasOf(values: readonly KeyedValue[]): ReadonlySet<object> {
    return new Set(values.flatMap(({ key, replacements }) => this.#schemas.table.matching(key, replacements)));
  }
}

function withCandidates(written: readonly KeyedValue[]): Values {
  return { written, candidates: written.flatMap(candidateValues) };
}

/** The values of a branch meet the records that it puts in force. The candidate of a start meets the record that its promotion will. */
function valuesOfBranch(steps: readonly TxnOperation[], changes: readonly ParsedChange[]): Values {
  const entryOf = ({ prefix, record }: ParsedChange): [string, PrefixSchemas | null] => [
    prefix,
    record && new PrefixSchemas(prefix, record),
  ];
  const replacements: Replacements = new Map(changes.filter(({ role }) => role === 'current').map(entryOf));
  const written = steps.flatMap(valuesOfStep).map(({ key, value }) => ({ key, value, replacements }));
  const candidates = written.flatMap((write) => {
    const prefix = prefixOfStart(write.key);
    if (prefix === null) return [];
    const own = changes.filter((one) => one.prefix === prefix && one.role === 'candidate' && one.record !== null);
    const afterPromotion = new Map([...replacements, ...own.map(entryOf)]);
    return candidateValues(write).map((value) => ({ ...value, replacements: afterPromotion }));
  });
  return { written, candidates };
}

function detailOf(found: readonly Found[]): string {
  const texts = found.slice(0, listedMax).map(({ key, violation }) => violationText(key, violation));
  return [...texts, ...(found.length > listedMax ? [`and ${found.length - listedMax} more`] : [])].join('; ');
}

function valuesOfStep(step: TxnOperation): readonly KeyedValue[] {
  if (step.kind === 'update') return [{ key: step.key, value: 'otherType' }];
  return step.kind === 'set' ? [step] : [];
}

/** The values that any branch of an operation can write. */
function valuesOf(operation: Operation): readonly KeyedValue[] {
  if ('skipSchema' in operation) return [];
  switch (operation.kind) {
    case 'set':
    case 'update':
      return valuesOfStep(operation);
    case 'restore':
      return [{ key: operation.key, value: 'otherType' }];
    case 'swap':
      return operation.newValue === null ? [] : [{ key: operation.key, value: operation.newValue }];
    case 'txn':
      return [...operation.then, ...operation.otherwise].flatMap(valuesOfStep);
    case 'program':
      return allSteps(operation.steps).flatMap((step) =>
        (step.kind === 'put' || step.kind === 'lock') && step.value !== null ? [step] : [],
      );
    default:
      return [];
  }
}
