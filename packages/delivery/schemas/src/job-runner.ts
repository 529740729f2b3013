import { isEncryptionFormat, type ValueFormat, type Violation } from '@skerry/protocol';
import { LRUCache } from 'lru-cache';
import { encryptionProblem } from './encrypted/index.ts';
import type { CompileJob, CompileResult, Interruption, JobValue, ValidateJob, ValidateResult } from './jobs.ts';
import { compileSchema, type Compilation } from './json-schema/compile.ts';
import { findingsMax } from './json-schema/explain.ts';
import { ParseError, type ParsedDocument } from './parsing/document.ts';
import { parseValue } from './parsing/parse.ts';
import { starved, timedOut, type RunWithin } from './time-limit.ts';
import { encryptionViolation, parseViolation, schemaViolations } from './violations.ts';

/** A job starts no further value after this time. */
const jobBudgetMs = 20;
/** A schema whose compilation timed out is not compiled again for this long, so that each of its values does not pay for that. */
const retryMs = 30_000;

export interface RunnerOptions {
  readonly cachedCharactersMax: number;
  readonly runWithin: RunWithin;
  readonly nowMs: () => number;
}

/** The memory of a small compiled schema, in characters of text. */
const smallSchemaCharacters = 4_096;

type Cached = Compilation | { readonly kind: 'timedOut'; readonly retryAtMs: number };
type Parsed = Map<ValueFormat, ParsedDocument[] | Violation>;

/** Runs the jobs of a validation worker. Compiling, parsing and checking have separate time limits. */
export class JobRunner {
  readonly #options: RunnerOptions;
  readonly #schemas: LRUCache<string, Cached>;

  constructor(options: RunnerOptions) {
    this.#options = options;
    // The library accepts only an integer.
    const maxSize = Math.min(Math.ceil(options.cachedCharactersMax), Number.MAX_SAFE_INTEGER);
    this.#schemas = new LRUCache({ maxSize });
  }

  compile({ text, limitMs, schemaId }: CompileJob): CompileResult {
    const compilation = this.#options.runWithin(limitMs, () => compileSchema(text, { isNew: true }));
    if (compilation === timedOut) return { kind: 'timedOut' };
    if (compilation === starved) return { kind: 'starved' };
    if (schemaId !== undefined) this.#keep(schemaId, text, compilation);
    return { kind: 'done', problem: compilation.kind === 'refused' ? compilation.problem : null };
  }

  validate(job: ValidateJob): ValidateResult {
    const endMs = this.#options.nowMs() + jobBudgetMs;
    const violations: Violation[][] = [];
    for (const value of job.values) {
      const result = this.#validateOne(value, job);
      if (!Array.isArray(result)) return { violations, interruption: result };
      violations.push(result);
      if (this.#options.nowMs() >= endMs) break;
    }
    return { violations, interruption: null };
  }

  #validateOne(value: JobValue, job: ValidateJob): Violation[] | Interruption {
    const compilations = new Map<string | null, Compilation>();
    for (const { name, schemaId } of value.checks) {
      if (schemaId === null) continue;
      const cached = this.#compiled(schemaId, job);
      if (cached === undefined) return { kind: 'missingSchema' };
      if (cached === starved) return { kind: 'starved' };
      if (cached.kind === 'timedOut') return { kind: 'timedOut', limit: 'compileMs', schema: name };
      compilations.set(schemaId, cached);
    }
    const { runWithin } = this.#options;
    let current = value.checks[0]?.name ?? '';
    const parsed = runWithin(job.limits.parseMs, () => parseFormats(value));
    if (parsed === timedOut) return { kind: 'timedOut', limit: 'parseMs', schema: current };
    if (parsed === starved) return { kind: 'starved' };
    const syntaxViolations = [...parsed.values()].flatMap((result) => (Array.isArray(result) ? [] : [result]));
    if (compilations.size === 0) return syntaxViolations;
    const clearCaches = (): void => {
      for (const compilation of compilations.values())
        if (compilation.kind === 'compiled') compilation.schema.clearCache();
    };
    const outcome = runWithin(job.limits.workMs, () => {
      // An earlier attempt may have been interrupted before it cleared the caches.
      clearCaches();
      const violations = [...syntaxViolations];
      for (const { name, format, schemaId } of value.checks) {
        const [compilation, documents] = [compilations.get(schemaId), parsed.get(format)];
        if (compilation === undefined || !Array.isArray(documents) || violations.length >= findingsMax) continue;
        current = name;
        violations.push(...schemaViolations(compilation, documents, { name, secret: value.secret }));
      }
      return violations.slice(0, findingsMax);
    });
    clearCaches();
    if (outcome === starved) return { kind: 'starved' };
    return outcome === timedOut ? { kind: 'timedOut', limit: 'workMs', schema: current } : outcome;
  }

  #compiled(id: string, { texts, limits }: ValidateJob): Cached | typeof starved | undefined {
    const { runWithin, nowMs } = this.#options;
    const cached = this.#schemas.get(id);
    if (cached !== undefined && (cached.kind !== 'timedOut' || nowMs() < cached.retryAtMs)) return cached;
    const text = texts.get(id);
    if (text === undefined) return undefined;
    const compilation = runWithin(limits.compileMs, () => compileSchema(text, { isNew: false }));
    if (compilation === starved) return starved;
    const entry: Cached = compilation === timedOut ? { kind: 'timedOut', retryAtMs: nowMs() + retryMs } : compilation;
    this.#keep(id, text, entry);
    return entry;
  }

  /** A schema that exceeds the limit by itself stays too, in place of all others. */
  #keep(id: string, text: string, entry: Cached): void {
    this.#schemas.set(id, entry, { size: Math.min(text.length + smallSchemaCharacters, this.#schemas.maxSize) });
  }
}

/** A syntax error is reported once, for the first schema of that format. */
function parseFormats({ key, bytes, checks, secret }: JobValue): Parsed {
  const parsed: Parsed = new Map();
  for (const { name, format } of checks) {
    if (parsed.has(format)) continue;
    if (isEncryptionFormat(format)) {
      const problem = encryptionProblem(bytes, format, key);
      parsed.set(format, problem === null ? [] : encryptionViolation(problem, name, format));
      continue;
    }
    try {
      parsed.set(format, parseValue(bytes, format));
    } catch (error) {
      if (!(error instanceof ParseError)) throw error;
      parsed.set(format, parseViolation(error, { name, secret }));
    }
  }
  return parsed;
}
