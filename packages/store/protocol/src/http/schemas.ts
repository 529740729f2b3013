import { encryptionFormats, valueFormats, type Validation, type ValueFormat, type Violation } from '@skerry/api';
import { z } from 'zod';

/* The HTTP bodies with which the schemas of keys are managed. */

export interface HttpSchemaBody {
  readonly keys: readonly string[];
  readonly format?: ValueFormat | null;
  /** A JSON Schema, or its text in JSON or YAML. Without one, only the syntax is checked. */
  readonly schema?: string | boolean | Readonly<Record<string, unknown>> | null;
  readonly secret?: boolean;
}

export interface HttpSchemaSummary {
  readonly name: string;
  /**
   * Set if a manifest defined the schema for this prefix. All `keys` start with the prefix, in which `*` is literal.
   */
  readonly prefix?: string;
  readonly keys: readonly string[];
  /** If null, the key's extension determines the format. */
  readonly format: ValueFormat | null;
  readonly secret: boolean;
  readonly syntaxOnly: boolean;
}

export interface HttpSchemaResponse extends HttpSchemaSummary {
  /** The text of the JSON Schema. */
  readonly schema: string | null;
  /** What a write has ended or narrowed, and which patterns look wrong. Absent if there is nothing to report. */
  readonly warnings?: readonly string[];
}

export interface HttpSchemasResponse {
  readonly schemas: readonly HttpSchemaSummary[];
}

/** A violation by a stored value. */
export interface HttpViolation extends Violation {
  readonly key: string;
}

export interface HttpViolationsResponse {
  /** The number of values on this page that have a schema. */
  readonly checked: number;
  readonly violations: readonly HttpViolation[];
  /** Pass it as `after` for the next page; null on the last one. */
  readonly next: string | null;
}

export interface HttpValidationResponse extends Validation {
  readonly valid: boolean;
}

const violation = {
  schema: z.string(),
  path: z.string(),
  line: z.int().min(1).nullable(),
  rule: z.string(),
  message: z.string(),
  encryption: z.enum(encryptionFormats).exactOptional(),
};
const validation = {
  schemas: z.array(z.string()),
  secret: z.boolean(),
  violations: z.array(z.strictObject(violation)),
};
const format = z.enum(valueFormats).nullable();
const summary = {
  name: z.string(),
  prefix: z.string().exactOptional(),
  keys: z.array(z.string()),
  format,
  secret: z.boolean(),
  syntaxOnly: z.boolean(),
};

export const httpViolationSchema: z.ZodType<HttpViolation> = z.strictObject({ key: z.string(), ...violation });

export const httpSchemaBodySchema: z.ZodType<HttpSchemaBody> = z.strictObject({
  keys: z.array(z.string().min(1)).min(1),
  format: format.exactOptional(),
  schema: z.union([z.string(), z.boolean(), z.record(z.string(), z.unknown()), z.null()]).exactOptional(),
  secret: z.boolean().exactOptional(),
});
export const httpSchemaResponseSchema: z.ZodType<HttpSchemaResponse> = z.strictObject({
  ...summary,
  schema: z.string().nullable(),
  warnings: z.array(z.string()).exactOptional(),
});
export const httpSchemasResponseSchema: z.ZodType<HttpSchemasResponse> = z.strictObject({
  schemas: z.array(z.strictObject(summary)),
});
export const httpViolationsResponseSchema: z.ZodType<HttpViolationsResponse> = z.strictObject({
  checked: z.int().min(0),
  violations: z.array(httpViolationSchema),
  next: z.string().nullable(),
});
export const httpValidationResponseSchema: z.ZodType<HttpValidationResponse> = z.strictObject({
  valid: z.boolean(),
  ...validation,
});
