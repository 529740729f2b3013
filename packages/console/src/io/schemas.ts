import type { Violation } from '@skerry/client';
import { type Nodes, RefusedError } from './nodes.ts';

export interface SchemaSummary {
  readonly name: string;
  /** Set if the schema comes from the manifest of this prefix. */
  readonly prefix?: string;
  readonly keys: readonly string[];
  /** Null means that the key's extension decides. */
  readonly format: string | null;
  readonly secret: boolean;
  readonly syntaxOnly: boolean;
}

export interface Schema extends SchemaSummary {
  readonly schema: string | null;
}

export interface StoredViolation extends Violation {
  readonly key: string;
}

export interface ViolationPage {
  readonly checked: number;
  readonly violations: readonly StoredViolation[];
  readonly next: string | null;
}

export async function listSchemas(nodes: Nodes): Promise<readonly SchemaSummary[]> {
  const list = (query: string): Promise<{ readonly schemas: readonly SchemaSummary[] }> =>
    nodes.readClientApi(`v1/schemas${query}`);
  const { schemas } = await list('?prefixes=true').catch((error: unknown) => {
    // A node of 0.4 refuses the parameter.
    if (error instanceof RefusedError && error.status === 400) return list('');
    throw error;
  });
  return schemas;
}

export function readSchema(nodes: Nodes, name: string): Promise<Schema> {
  return nodes.readClientApi(`v1/schemas/${encodeURIComponent(name)}`);
}

/** Checks one page of stored values against a schema, or against all if `schema` is empty. It needs no quorum. */
export function readViolations(nodes: Nodes, schema: string, after: string): Promise<ViolationPage> {
  const query = Object.entries({ schema, after, consistent: 'false' })
    .filter(([, value]) => value !== '')
    .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
  return nodes.readClientApi(`v1/violations?${query.join('&')}`);
}
