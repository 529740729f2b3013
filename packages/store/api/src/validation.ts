export const encryptionFormats = ['age', 'sops'] as const;
export type EncryptionFormat = (typeof encryptionFormats)[number];

/** How the value of a key with a schema is parsed. `age` and `sops` require an encrypted file. */
export const valueFormats = ['json', 'yaml', 'toml', 'dotenv', 'text', 'age', 'sops'] as const;
export type ValueFormat = (typeof valueFormats)[number];
export type PlainFormat = Exclude<ValueFormat, EncryptionFormat>;

export function isEncryptionFormat(format: ValueFormat | null | undefined): format is EncryptionFormat {
  return encryptionFormats.some((each) => each === format);
}

/** Why a schema of this format cannot have a JSON Schema, or null if it can. */
export function jsonSchemaConflict(format: ValueFormat | null | undefined): string | null {
  return isEncryptionFormat(format)
    ? `the format ${format} takes no JSON Schema, because only the instances can read an encrypted value`
    : null;
}

/** The format that the key's extension names, and otherwise JSON. `.env` names none, because the nodes of every release must reach the same verdict. */
export function formatOfKey(key: string): PlainFormat {
  const extension = /\.(ya?ml|toml|txt)$/i.exec(key)?.[1]?.toLowerCase();
  if (extension === undefined) return 'json';
  return extension === 'toml' ? 'toml' : extension === 'txt' ? 'text' : 'yaml';
}

/** One way in which a value violates a schema. */
export interface Violation {
  /** The name of the schema. */
  readonly schema: string;
  /** A JSON Pointer to the place in the value, such as `/timeoutMs`. It is empty for the whole value. */
  readonly path: string;
  /** The line of that place, from 1, or null if it is unknown. */
  readonly line: number | null;
  /** The JSON Schema keyword that failed, or `syntax`, `encryption`, `register` or `limit`. */
  readonly rule: string;
  /** What is wrong, such as `/timeoutMs must be an integer`. It never quotes a secret value. */
  readonly message: string;
  /** With the rule `encryption`: the format that the schema requires. */
  readonly encryption?: EncryptionFormat;
}

/** The result of validating one value. */
export interface Validation {
  /** The names of the schemas that apply to the key. */
  readonly schemas: readonly string[];
  /** True if one of them marks the key's values as secret, or requires them to be encrypted. */
  readonly secret: boolean;
  /** Empty if the value is valid. */
  readonly violations: readonly Violation[];
}

/** Validates values with the schemas that the node knows, and writes nothing. A null value only asks which schemas apply. */
export interface ValidateOperation {
  readonly kind: 'validate';
  readonly entries: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

export interface ValidationAnswer {
  readonly kind: 'validation';
  /** One for each entry, in order. */
  readonly results: readonly Validation[];
}

export const validateEntriesMax = 256;

/** For example `shop/app.yaml, line 1: /timeoutMs must be an integer (schema "app")`. */
export function violationText(key: string, { schema, line, message }: Violation): string {
  return `${key}${line === null ? '' : `, line ${line}`}: ${message} (schema "${schema}")`;
}
