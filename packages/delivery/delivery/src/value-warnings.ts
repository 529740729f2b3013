import { encryptionOf } from '@skerry/delivery-records';
import { formatOfKey, type PlainFormat } from '@skerry/protocol';
import { formatOfContent, portabilityWarnings, type ValueWarning } from '@skerry/schemas/portability';
import type { Plan, Problem } from './plan-types.ts';
import type { Target } from './repository/repository-types.ts';

/* Warnings about valid values that applications may refuse or read differently. They never stop a write. */

export interface WarnedValue {
  readonly key: string;
  readonly value: Uint8Array;
  /** If true, no warning quotes the value. */
  readonly secret: boolean;
  /** True if the node has a schema for the key. It does not report that schema's format. */
  readonly hasSchema?: boolean | undefined;
  /** The format that a manifest gives to the value, or null if it must not be parsed. */
  readonly format?: PlainFormat | null | undefined;
}

/** After this many warnings for one prefix, further files with warnings are only counted. */
const prefixWarningsMax = 100;

/** For example `app.env`, `.env` or `.env.production`. */
const dotenvName = /\.env$|(?:^|\/)\.env\.[\w-]+$/i;

/** Many targets can share a file, and a plan may be printed twice. */
const cache = new WeakMap<Uint8Array, Partial<Record<PlainFormat, readonly ValueWarning[]>>>();

export function valueWarnings(subject: WarnedValue): { readonly line: number; readonly message: string }[] {
  const { value, secret } = subject;
  const format = formatOf(subject);
  if (format === null) return [];
  const known = cache.get(value) ?? {};
  cache.set(value, known);
  known[format] ??= portabilityWarnings(value, format);
  return known[format].map(({ line, message, secretMessage }) => ({ line, message: secret ? secretMessage : message }));
}

function formatOf({ key, value, hasSchema, format }: WarnedValue): PlainFormat | null {
  if (encryptionOf(key) !== null) return null;
  if (format !== undefined) return format;
  if (/\.(?:json|ya?ml|toml|txt)$/i.test(key)) return formatOfKey(key);
  const apparent = hasSchema === true ? formatOfContent(value) : null;
  // Many dotenv files are valid TOML too.
  return dotenvName.test(key) && (apparent === null || apparent === 'toml') ? 'dotenv' : apparent;
}

/** The warnings about the files that a plan would write. The plan must have passed through `markEncrypted`. */
export function planWarnings(
  { prefix, entries, problems, warnings = [] }: Plan,
  { target, showSecrets }: { readonly target?: Target; readonly showSecrets?: boolean | undefined },
): string[] {
  const files = entries.flatMap(({ key, file, secret, hasSchema, encryption, generated, hasPrivateKey }) =>
    file === null || encryption !== undefined
      ? []
      : {
          key,
          value: file,
          hasSchema,
          secret: secret && (showSecrets !== true || (generated ?? hasPrivateKey) === true),
        },
  );
  return [...warnings, ...sentencesOf(files, { prefix, problems, target })];
}

/** The warnings about all files of a target. `secretSources` are the files that any target marks as secret. */
export function targetWarnings(
  target: Target,
  problems: readonly Problem[],
  secretSources: ReadonlySet<string | undefined>,
): string[] {
  const { prefix, sources } = target;
  const files = Array.from(target.files, ([path, value]) => ({
    key: prefix + path,
    value,
    secret: secretSources.has(sources.get(path)),
  }));
  return sentencesOf(files, { prefix, problems, target });
}

function sentencesOf(
  files: readonly WarnedValue[],
  { prefix, problems, target }: Pick<Plan, 'prefix' | 'problems'> & { readonly target: Target | undefined },
): string[] {
  // Warnings about a file that is too large or cannot be parsed would only distract from that.
  const unusable = new Set(
    problems.filter(({ violation }) => ['syntax', 'limit', undefined].includes(violation?.rule)).map(({ key }) => key),
  );
  const sentences: string[] = [];
  let furtherFiles = 0;
  for (const file of files.filter(({ key }) => !unusable.has(key))) {
    const path = file.key.slice(prefix.length);
    const name = target?.sources.get(path) ?? file.key;
    const warnings = valueWarnings({ ...file, format: target?.formatOf?.(path) });
    if (sentences.length >= prefixWarningsMax) furtherFiles += Math.min(1, warnings.length);
    else sentences.push(...warnings.map(({ line, message }) => `${name}, line ${line}: ${message}`));
  }
  if (furtherFiles > 0)
    sentences.push(`${furtherFiles} more ${furtherFiles === 1 ? 'file has' : 'files have'} warnings`);
  return sentences;
}

export { jsonMistake } from '@skerry/schemas/portability';
