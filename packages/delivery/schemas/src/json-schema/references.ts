import { isRecord } from '@skerry/base';
import { childOf } from '../parsing/document.ts';
import { printable, stepsOf, type Path } from '../wording.ts';
import { draftOf, type Draft } from './drafts.ts';
import { SchemaError } from './schema-error.ts';
import { canonical } from './values.ts';

/** A subschema as it was written, with its location and the base URI and draft that it inherits. */
export interface Subschema {
  readonly schema: unknown;
  readonly path: Path;
  /** The URI against which its references are resolved. */
  readonly base: string;
  readonly draft: Draft;
}

/** A meta-schema or a part of one. These are the only other schemas that can be referred to. */
export interface MetaSchemaReference {
  readonly draft: Draft;
  readonly fragment: string;
}

/** The base of a schema without `$id`. */
const defaultBase = 'schema://local/';

/** Keywords whose value is a schema or an array of schemas. */
const applicators = [
  ...['allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else', 'contains', 'propertyNames'],
  ...['items', 'prefixItems', 'additionalItems', 'unevaluatedItems', 'additionalProperties', 'unevaluatedProperties'],
];
const mapsOfSchemas = ['$defs', 'definitions', 'properties', 'patternProperties', 'dependencies', 'dependentSchemas'];

/** Resolves `$ref` within one schema. Two schemas share nothing, so they can have the same `$id`. */
export class References {
  readonly root: Subschema;
  /** The subschemas by their identifiers and anchors. Generators often repeat one, which matters only if a `$ref` names it. */
  readonly #named = new Map<string, Subschema[]>();
  readonly #subschemas = new Map<unknown, Subschema>();

  constructor(schema: unknown, draft: Draft) {
    this.root = this.#index({ schema, path: [], base: defaultBase, draft });
  }

  child(parent: Subschema, ...steps: Path): Subschema {
    const schema = steps.reduce(childOf, parent.schema);
    return this.#subschemas.get(schema) ?? { ...parent, schema, path: [...parent.path, ...steps] };
  }

  resolve(from: Subschema, reference: unknown): Subschema | MetaSchemaReference {
    const refuse = (problem: string): SchemaError =>
      new SchemaError([...from.path, '$ref'], `refers to "${printable(String(reference), 200)}", ${problem}`);
    const target = typeof reference === 'string' ? resolveUri(reference, from.base) : null;
    if (target === null) throw refuse('which is not a valid URI here');
    const { uri, fragment } = target;
    if (!this.#named.has(uri)) {
      const draft = draftOf(uri);
      if (draft !== undefined) return { draft, fragment };
      throw refuse('which is in another file. Nothing is fetched, so copy that definition into this schema');
    }
    const isPointer = fragment === '' || fragment.startsWith('/');
    const [start, ...others] = this.#named.get(isPointer ? uri : `${uri}#${fragment}`) ?? [];
    if (others.some(({ schema }) => canonical(schema) !== canonical(start?.schema)))
      throw refuse('but different subschemas have that identifier');
    const steps = isPointer ? stepsOf(fragment) : [];
    const subschema = start && steps.reduce((parent, step) => this.child(parent, step), start);
    if (subschema?.schema !== undefined) return subschema;
    // Authors write `#/` for the root.
    if (start !== undefined && fragment === '/') return start;
    throw refuse('which does not exist');
  }

  #index(inherited: Subschema): Subschema {
    const { schema } = inherited;
    if (!isRecord(schema) || this.#subschemas.has(schema)) return inherited;
    const subschema = this.#identify(inherited, schema);
    this.#subschemas.set(schema, subschema);
    for (const keyword of Object.keys(schema)) {
      const value = schema[keyword];
      const isApplicator = applicators.includes(keyword);
      if (isApplicator ? Array.isArray(value) : mapsOfSchemas.includes(keyword) && isRecord(value))
        for (const step of Array.isArray(value) ? value.keys() : Object.keys(value as object))
          this.#index(this.child(subschema, keyword, step));
      else if (isApplicator) this.#index(this.child(subschema, keyword));
    }
    return subschema;
  }

  #identify(inherited: Subschema, schema: Record<string, unknown>): Subschema {
    const isRoot = inherited.path.length === 0;
    // Up to draft 07, `$ref` hides its siblings. Published schemas nevertheless rely on the identifier of their root.
    const isHidden = inherited.draft <= 7 && schema['$ref'] !== undefined && !isRoot;
    const id = isHidden ? undefined : schema[inherited.draft === 4 ? 'id' : '$id'];
    const own = typeof id === 'string' ? resolveUri(id, inherited.base) : null;
    const base = own?.uri ?? inherited.base;
    const isResource = isRoot || base !== inherited.base;
    const draft = (isResource && inherited.draft > 7 ? draftOf(schema['$schema']) : undefined) ?? inherited.draft;
    const subschema = { ...inherited, base, draft };
    const anchors = [own?.fragment, schema['$anchor'], schema['$dynamicAnchor']];
    const names = anchors.flatMap((anchor) => (typeof anchor === 'string' && anchor !== '' ? `${base}#${anchor}` : []));
    for (const name of isResource ? [base, ...names] : names) {
      const sameName = this.#named.get(name) ?? [];
      sameName.push(subschema);
      this.#named.set(name, sameName);
    }
    return subschema;
  }
}

function resolveUri(reference: string, base: string): { readonly uri: string; readonly fragment: string } | null {
  const [address = '', ...fragment] = reference.split('#');
  try {
    return {
      uri: address === '' ? base : new URL(address, base).href,
      fragment: decodeURIComponent(fragment.join('#')),
    };
  } catch {
    return null;
  }
}
