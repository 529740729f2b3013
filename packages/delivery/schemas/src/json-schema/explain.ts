import type { ErrorObject } from 'ajv';
import { childOf } from '../parsing/document.ts';
import { alternatives, quoted, type Path } from '../wording.ts';
import { explainAlternatives } from './alternatives.ts';
import type { CompiledSchema } from './compiled-schema.ts';
import { findingOf, pathOf, type Finding } from './findings.ts';
import type { MetaSchemaReference } from './references.ts';
import { rejectedMembers } from './unevaluated.ts';
import type { Keywords } from './units.ts';

export const findingsMax = 10;

/** Empty if the value is valid. */
export function findingsOf(schema: CompiledSchema, value: unknown, secret: boolean): readonly Finding[] {
  if (schema.matches(0, value)) return [];
  const findings = new Explainer(schema, secret).explain(0, value);
  // An invalid value must have at least one finding, even if the explainer finds none.
  return findings.length > 0 ? findings : [{ path: [], rule: 'false', text: 'does not match the schema' }];
}

/**
 * Follows the failed units (separately compiled subschemas, see `units.ts`) from the root down, until it has enough
 * findings.
 */
class Explainer {
  readonly #schema: CompiledSchema;
  readonly #secret: boolean;
  /** Cached findings, by unit and by part of the value, because several alternatives can lead to the same pair. */
  readonly #cache = new Map<number, Map<unknown, readonly Finding[]>>();

  constructor(schema: CompiledSchema, secret: boolean) {
    this.#schema = schema;
    this.#secret = secret;
  }

  /** The returned paths are relative to `value`. */
  explain(unit: number, value: unknown): readonly Finding[] {
    const known = this.#cache.get(unit) ?? new Map<unknown, readonly Finding[]>();
    this.#cache.set(unit, known);
    const findings = known.get(value) ?? this.#collect(unit, value);
    known.set(value, findings);
    return findings;
  }

  #collect(unit: number, value: unknown): readonly Finding[] {
    const findings = new Map<string, Finding>();
    for (const error of this.#schema.errorsOf(unit, value)) {
      // These errors are redundant: the keyword that contains a `probe` has its own error, and so do `then` and `else`.
      if (error.keyword === 'probe' || error.keyword === 'if') continue;
      for (const finding of withPathPrefix(pathOf(error, value), this.#describe(error))) {
        findings.set(JSON.stringify([finding.path, finding.text]), finding);
        if (findings.size === findingsMax) return [...findings.values()];
      }
    }
    return [...findings.values()];
  }

  /** The returned paths are relative to the error's location. */
  #describe(error: ErrorObject): readonly Finding[] {
    const { keyword: rule, schema, data } = error;
    switch (rule) {
      case 'unit':
        return this.explain(schema as number, data);
      case 'anyOf':
      case 'oneOf': {
        const units = schema as number[];
        const matching = units.filter((unit) => this.#schema.matches(unit, data)).length;
        if (matching > 1)
          return [{ path: [], rule, text: `must match one alternative of "oneOf", but matches ${matching}` }];
        return explainAlternatives(
          rule,
          units.map((unit) => this.explain(unit, data)),
        );
      }
      case 'not':
        return [{ path: [], rule, text: this.#forbidden((schema as { probe: number }).probe) }];
      case 'propertyNames': {
        const name = String(error.params['propertyName']);
        const [reason] = this.explain((schema as { probe: number }).probe, name);
        return [{ path: [name], rule, text: `has a name that ${reason?.text ?? 'is not allowed'}` }];
      }
      case 'unevaluatedProperties':
      case 'unevaluatedItems':
        return this.#unevaluated(error);
      case 'metaSchema':
        return [
          {
            path: [],
            rule: '$ref',
            text: `must be ${(schema as MetaSchemaReference).fragment ? 'part of ' : ''}a valid JSON Schema`,
          },
        ];
      default:
        return [findingOf(error, [], this.#secret)];
    }
  }

  #unevaluated({ keyword: rule, schema, parentSchema, data }: ErrorObject): Finding[] {
    const unit = schema as number;
    const text = `is not an allowed ${Array.isArray(data) ? 'item' : 'property'}`;
    return rejectedMembers(this.#schema, parentSchema as Keywords, data as object)
      .slice(0, findingsMax)
      .flatMap((member) =>
        this.#schema.rulesOf(unit) === false
          ? [{ path: [member], rule, text }]
          : withPathPrefix([member], this.explain(unit, childOf(data, member))),
      );
  }

  /** Puts the common uses of `not` into words. */
  #forbidden(unit: number): string {
    const [[keyword, value] = [], other] = Object.entries(this.#schema.rulesOf(unit));
    const listed = [value].flat().map((each) => quoted(each ?? null));
    if (keyword === undefined) return 'is not allowed';
    if (other === undefined && keyword === 'required' && listed.length <= 3)
      return listed.length === 1
        ? `must not have the property ${listed.join()}`
        : `must not have ${listed.join(' together with ')}`;
    if (other === undefined && !this.#secret && (keyword === 'enum' || (keyword === 'const' && !Array.isArray(value))))
      return `must not be ${alternatives(listed)}`;
    return 'must not match the schema under "not"';
  }
}

function withPathPrefix(path: Path, findings: readonly Finding[]): readonly Finding[] {
  return path.length === 0 ? findings : findings.map((each) => ({ ...each, path: [...path, ...each.path] }));
}
