/**
 * The part of Standard Schema version 1 (standardschema.dev) that this package uses. Schemas from zod, valibot, arktype
 * and other libraries implement it, and you can wrap any other validator in it.
 */
export interface StandardSchema<Output> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
  };
}

/** The result of validation: either the parsed value or a list of issues. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A validation issue as a schema reports it. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** A validation issue in the configuration. */
export interface ConfigIssue {
  /** The location of the invalid value, such as `['db', 'port']`. */
  readonly path: readonly string[];
  /** What is wrong with the value. */
  readonly message: string;
}

/**
 * Converts a schema's issue. If the rejected string in `input` contains invisible characters, the message names them,
 * because they explain why a value that looks right was rejected.
 */
export function issueOf({ message, path = [] }: SchemaIssue, input: unknown): ConfigIssue {
  const steps = path.map((step) => String(typeof step === 'object' ? step.key : step));
  const refused = steps.reduce<unknown>(
    (at, step) => (at as Record<string, unknown> | null | undefined)?.[step],
    input,
  );
  const unseen = typeof refused === 'string' ? unseenIn(refused) : '';
  const seen = message.replace(controls, escaped);
  return { path: steps, message: unseen === '' ? seen : `${seen} (the value has ${unseen})` };
}

const controls = /[\p{Cc}\u2028\u2029]/gu;
/** Matches invisible characters: control and format characters, non-breaking and wide spaces, and outer whitespace. */
const unseenCharacters = /^\s+|\s+$|[\p{Cf}\u00a0\u3000]|(?![\t\r\n])\p{Cc}/gu;
const unseenShownMax = 3;

/**
 * Describes the invisible characters, as in `\n at its end, \u200b at character 3`. The text may be a secret, so it is
 * not quoted.
 */
function unseenIn(text: string): string {
  return [...text.matchAll(unseenCharacters)]
    .slice(0, unseenShownMax)
    .map(({ 0: found, index }) => {
      const name = found === ' ' ? 'a space' : found.replace(/[^ ]/gu, escaped);
      if (index + found.length === text.length) return `${name} at its end`;
      return index === 0 ? `${name} at its beginning` : `${name} at character ${index + 1}`;
    })
    .join(', ');
}

function escaped(character: string): string {
  const short = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }[character];
  return short ?? `\\u${(character.codePointAt(0) ?? 0).toString(16).padStart(4, '0')}`;
}

/** Joins the issues into one line, as in `db.port: expected a number; mode: …`. */
export function describeIssues(issues: readonly ConfigIssue[]): string {
  return issues.map(({ path, message }) => (path.length === 0 ? message : `${path.join('.')}: ${message}`)).join('; ');
}
