import type { Violation } from '@skerry/client';
import type { Nodes } from './nodes.ts';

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
  const { schemas } = await nodes.readClientApi<{ readonly schemas: readonly SchemaSummary[] }>(
    'v1/schemas?prefixes=true',
  );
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
