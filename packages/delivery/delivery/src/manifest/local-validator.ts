import { sopsTypeOf } from '@skerry/delivery-records';
import type { ValueFormat, Violation } from '@skerry/protocol';
import { JobRunner, runWithin, type JobValue, type TimeLimits } from '@skerry/schemas';
import { nodeCrypto } from '../node-modules.ts';

/** A node's default limits, but with a higher `workMs`, because a CI machine may be slower than a node. */
const defaultLimits: TimeLimits = { compileMs: 10_000, parseMs: 10_000, workMs: 2_000 };

/** Values up to this size are parsed without a time limit. A limit starts a thread, which takes longer than the parse. */
const smallValueBytesMax = 4_096;

const timedOutWork = { compileMs: 'compiling the schema', parseMs: 'parsing the value', workMs: 'checking a value' };

/** The text of a JSON Schema, compiled. */
export interface CompiledText {
  readonly id: string;
  readonly text: string;
  /** Why a node would refuse it, or null. */
  readonly problem: string | null;
}

export interface LocalCheck {
  /** The name in the violations. */
  readonly name: string;
  readonly format: ValueFormat;
  /** Null checks only the syntax. */
  readonly schema: CompiledText | null;
}

type LocalValue = Omit<JobValue, 'checks'>;

/** Runs a node's validator in this process. It compiles each text once, and checks equal content against equal schemas once. */
export class LocalValidator {
  readonly #limits: TimeLimits;
  readonly #runner = new JobRunner({ cachedCharactersMax: Infinity, runWithin, nowMs: () => performance.now() });
  readonly #compiled = new Map<string, CompiledText>();
  /** The `schema` of these violations is the index of a check, so that targets with different names share them. */
  readonly #verdicts = new Map<string, readonly Violation[]>();
  /** Schemas that have exceeded the time limit. They are not run again, or each file would add that time. */
  readonly #tooSlow = new Set<CompiledText | null>();

  constructor(limits: TimeLimits = defaultLimits) {
    this.#limits = limits;
  }

  compile(text: string): CompiledText {
    const known = this.#compiled.get(text);
    if (known !== undefined) return known;
    const id = String(this.#compiled.size);
    const result = this.#runner.compile({ kind: 'compile', text, limitMs: this.#limits.compileMs, schemaId: id });
    const compiled = { id, text, problem: result.kind === 'done' ? result.problem : this.#timeMessage('compileMs') };
    this.#compiled.set(text, compiled);
    return compiled;
  }

  check(value: LocalValue, checks: readonly LocalCheck[]): readonly Violation[] {
    if (checks.length === 0) return [];
    const hash = nodeCrypto().createHash('sha256').update(value.bytes).digest('base64');
    const key = [
      hash,
      value.secret,
      // The key selects the syntax of a SOPS file.
      sopsTypeOf(value.key),
      ...checks.map(({ format, schema }) => `${format}:${schema?.id}`),
    ].join(' ');
    const verdict = this.#verdicts.get(key) ?? this.#run(value, checks);
    this.#verdicts.set(key, verdict);
    return verdict.map((violation) => ({ ...violation, schema: checks[Number(violation.schema)]?.name ?? '' }));
  }

  #run(value: LocalValue, checks: readonly LocalCheck[]): readonly Violation[] {
    const exceeded = (schema: string, limit: keyof TimeLimits): Violation[] => [
      { schema, path: '', line: null, rule: 'limit', message: this.#timeMessage(limit) },
    ];
    const slow = checks.findIndex(({ schema }) => this.#tooSlow.has(schema));
    if (slow !== -1) return exceeded(String(slow), 'workMs');
    const numbered = checks.map(({ format, schema }, at) => ({
      name: String(at),
      format,
      schemaId: schema?.id ?? null,
    }));
    const { violations, interruption } = this.#runner.validate({
      kind: 'validate',
      values: [{ ...value, checks: numbered }],
      texts: new Map(checks.flatMap(({ schema }) => (schema === null ? [] : [[schema.id, schema.text]]))),
      limits: value.bytes.length > smallValueBytesMax ? this.#limits : { ...this.#limits, parseMs: Infinity },
    });
    if (interruption?.kind !== 'timedOut') return violations.flat();
    const schema = checks[Number(interruption.schema)]?.schema;
    if (interruption.limit === 'workMs' && schema) this.#tooSlow.add(schema);
    return exceeded(interruption.schema, interruption.limit);
  }

  #timeMessage(limit: keyof TimeLimits): string {
    const remedy = limit === 'workMs' ? '; look for a pattern in the schema that backtracks' : '';
    return `${timedOutWork[limit]} took more than ${this.#limits[limit]} ms of CPU time${remedy}`;
  }
}
