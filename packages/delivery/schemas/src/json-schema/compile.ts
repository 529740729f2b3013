import type { ValidateFunction } from 'ajv';
import { isRecord } from '@skerry/base';
import { childOf, ParseError, type ParsedDocument } from '../parsing/document.ts';
import { parseSchema } from '../parsing/parse.ts';
import { quoted } from '../wording.ts';
import { CompiledSchema } from './compiled-schema.ts';
import { defaultDraft, draftNames, draftOf, metaSchemasOf, metaSchemaUris, type Draft } from './drafts.ts';
import { findingOf, pathOf } from './findings.ts';
import { References, type Subschema } from './references.ts';
import { SchemaError } from './schema-error.ts';
import { rewrite, type Keywords, type Rules, type Unit } from './units.ts';
import { forMetaSchema } from './values.ts';

export type Compilation =
  | {
      readonly kind: 'compiled';
      readonly schema: CompiledSchema;
      /** The names under `properties`. They come from the schema, so a message about a secret value may show them. */
      readonly propertyNames: ReadonlySet<string>;
    }
  | { readonly kind: 'refused'; readonly problem: string };

/** An entry is added only when it is complete, because a time limit can interrupt the compilation. */
const metaValidators = new Map<Draft, ValidateFunction>();

/** `isNew` also checks the schema against its meta-schema, which a stored schema has already passed. */
export function compileSchema(text: string, { isNew }: { readonly isNew: boolean }): Compilation {
  let document: ParsedDocument | undefined;
  try {
    document = parseSchema(text);
    const references = new References(document.value, draftOfRoot(document.value));
    const check = isNew ? checkAgainstMetaSchema : (): void => {};
    check(references.root);
    const { units, propertyNames } = rewrite(references, check);
    checkRecursion(units);
    return { kind: 'compiled', schema: new CompiledSchema(units), propertyNames };
  } catch (error) {
    const refused = (line: number | null | undefined, problem: string): Compilation => ({
      kind: 'refused',
      problem: typeof line === 'number' ? `line ${line}: ${problem}` : problem,
    });
    if (error instanceof ParseError) return refused(error.line, `the schema ${error.explained(false)}`);
    if (error instanceof SchemaError) return refused(document?.lineOf(error.path), error.message);
    if (error instanceof RangeError) return refused(null, 'the schema has too long a chain of references');
    throw error;
  }
}

function draftOfRoot(schema: unknown): Draft {
  if (typeof schema !== 'boolean' && !isRecord(schema)) throw new SchemaError([], 'must be an object or a boolean');
  const uri = childOf(schema, '$schema');
  const draft = uri === undefined ? defaultDraft : draftOf(uri);
  if (draft !== undefined) return draft;
  throw new SchemaError(['$schema'], `is ${quoted(uri)}, but must name draft 04, 06, 07, 2019-09 or 2020-12`);
}

function checkAgainstMetaSchema({ schema, path, draft }: Subschema): void {
  if (typeof schema === 'boolean') return;
  const validate =
    metaValidators.get(draft) ?? (metaSchemasOf(draft).getSchema(metaSchemaUris[draft]) as ValidateFunction);
  metaValidators.set(draft, validate);
  if (validate(forMetaSchema(schema))) return;
  const findings = (validate.errors ?? []).map((error) => findingOf(error, pathOf(error, schema), false));
  // Where the meta-schema has alternatives, the deepest finding belongs to the one that the author meant.
  const finding = findings.reduce((deepest, each) => (each.path.length > deepest.path.length ? each : deepest));
  throw new SchemaError([...path, ...finding.path], `${finding.text} (JSON Schema draft ${draftNames[draft]})`);
}

/** Refuses a schema whose references lead back to themselves without descending into the value, because its validation would not end. */
function checkRecursion(units: readonly Unit[]): void {
  const states = new Map<Unit, 'open' | 'checked'>();
  const visit = (unit: Unit | undefined): void => {
    if (unit === undefined || states.get(unit) === 'checked') return;
    if (states.has(unit)) throw new SchemaError(unit.path, 'refers to itself without end');
    states.set(unit, 'open');
    for (const index of calledInPlace(unit.rules)) visit(units[index]);
    states.set(unit, 'checked');
  };
  for (const unit of units) visit(unit);
}

/** The units that these rules apply to the same value. */
function calledInPlace(rules: Rules | undefined): number[] {
  if (typeof rules !== 'object') return [];
  const { unit, probe, anyOf = [], oneOf = [], allOf = [], dependentSchemas = {} }: Keywords = rules;
  const nested = [...allOf, ...Object.values(dependentSchemas), rules.not, rules.if, rules.then, rules.else];
  return [unit ?? [], probe ?? [], anyOf, oneOf, nested.flatMap(calledInPlace)].flat();
}
