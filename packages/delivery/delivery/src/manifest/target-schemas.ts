import { compareText, readProblem, readText } from '@skerry/base';
import {
  encodeSchemaRecord,
  encryptionOf,
  patternProblem,
  prefixSchemaName,
  schemaRecordLimits,
} from '@skerry/delivery-records';
import { formatOfKey, isEncryptionFormat, jsonSchemaConflict, type PlainFormat } from '@skerry/protocol';
import { quoted } from '@skerry/schemas';
import { nodeFs, nodePath } from '../node-modules.ts';
import type { Target, TargetSchema } from '../repository/repository-types.ts';
import { placeholderOf } from '../worktree/contents.ts';
import type { ReadFile } from '../worktree/inspection.ts';
import type { Checkout } from './checkout.ts';
import type { Outline } from './expand.ts';
import { LocalValidator, type CompiledText, type LocalCheck } from './local-validator.ts';
import type { SchemaRule } from './manifest-types.ts';
import type { Cause } from './mistakes.ts';
import { matchesAny, pathMatcher } from './patterns.ts';
import { isBound, substitute, type Template } from './templates.ts';

/** The record of a candidate also holds the ID of its rollout. */
const longRolloutId = 'x'.repeat(64);

interface Loaded {
  readonly schema: TargetSchema;
  readonly compiled: CompiledText | null;
}

interface Rules {
  readonly schemas: readonly SchemaRule[];
  readonly unchecked: readonly Template[];
  /** The paths of the target's files. */
  readonly paths: readonly string[];
  /** The variables that some entry binds. Any other variable has already been reported as unknown. */
  readonly known: ReadonlySet<string>;
}

interface TargetSchemas extends Pick<Target, 'schemas' | 'isSecret' | 'formatOf' | 'check'> {
  /** True if the name of the path, or the format of one of its schemas, says that it is encrypted. */
  readonly requiresEncryption: (path: string) => boolean;
}

/** Reads the schemas of targets. Each file is read once. */
export class SchemaReader {
  readonly #checkout: Checkout;
  /** The real paths of the schemas that are placeholders, such as LFS pointers. */
  readonly #placeholders = new Set<string>();
  readonly #recordBytesMax: number;
  readonly #validator = new LocalValidator();
  /** By real path. A string says why the file cannot be read. */
  readonly #files = new Map<string, CompiledText | string>();
  /** The schema files that were read, by real path. */
  readonly #bytes = new Map<string, Uint8Array>();
  /** The size of each distinct record. */
  readonly #recordBytes = new Map<string, number>();
  /** For each pattern as it was written, whether it has matched a file. */
  readonly #isUsed = new Map<string, boolean>();

  constructor(checkout: Checkout, valueBytesMax: number) {
    this.#checkout = checkout;
    this.#recordBytesMax = Math.min(schemaRecordLimits.bytesMax, valueBytesMax);
  }

  get unusedPatterns(): string[] {
    return [...this.#isUsed].flatMap(([pattern, isUsed]) => (isUsed ? [] : pattern));
  }

  read(outline: Outline, rules: Rules): TargetSchemas {
    const { prefix, variables } = outline;
    const loaded = this.#loadAll(outline, rules);
    const match = pathMatcher(loaded.map((each) => [each.schema.pattern, each]));
    const isUnchecked = matchesAny(rules.unchecked, variables);
    const requiresEncryption = (path: string): boolean =>
      encryptionOf(path) !== null || match(path).some(({ schema }) => isEncryptionFormat(schema.format));
    const isSecret = (path: string): boolean =>
      requiresEncryption(path) || match(path).some(({ schema }) => schema.secret);
    const checksOf = (path: string): LocalCheck[] => {
      const checks: LocalCheck[] = match(path)
        .toSorted((a, b) => compareText(a.schema.pattern, b.schema.pattern))
        .map(({ schema, compiled }) => ({
          name: prefixSchemaName(prefix, schema),
          format: schema.format ?? formatOfKey(path),
          schema: compiled,
        }));
      const encryption = encryptionOf(path);
      if (encryption !== null) return [{ name: checks[0]?.name ?? '', format: encryption, schema: null }];
      if (/\.(?:json|ya?ml|toml)$/i.test(path) && !isUnchecked(path) && !requiresEncryption(path))
        checks.push({ name: '', format: formatOfKey(path), schema: null });
      return checks;
    };
    const check: Target['check'] = (path, bytes, options) =>
      this.#validator.check({ key: path, bytes, secret: options?.secret === true || isSecret(path) }, checksOf(path));
    const formatOf: Target['formatOf'] = (path) => {
      if (requiresEncryption(path)) return null;
      const formats = checksOf(path).map(({ format }) => format);
      const parsed = formats.find((format): format is PlainFormat => format !== 'text' && !isEncryptionFormat(format));
      return parsed ?? (formats.length > 0 || isUnchecked(path) ? null : undefined);
    };
    return { schemas: loaded.map(({ schema }) => schema), isSecret, formatOf, check, requiresEncryption };
  }

  /** The files of schemas that `read` has returned. */
  filesOf(schemas: readonly TargetSchema[]): ReadFile[] {
    return [...new Set(schemas.flatMap(({ file }) => file ?? []))].flatMap((name) => {
      const found = this.#checkout.resolve(name);
      const bytes = found.kind === 'file' ? this.#bytes.get(found.path) : undefined;
      return found.kind === 'file' && bytes !== undefined ? { name, path: found.path, bytes } : [];
    });
  }

  #loadAll(outline: Outline, rules: Rules): Loaded[] {
    const byPattern = new Map<string, Loaded>();
    for (const rule of rules.schemas) {
      const loaded = appliesTo(outline, rule, rules) ? this.#load(outline, rule) : undefined;
      if (loaded === undefined) continue;
      const { text } = rule.pattern;
      if (this.#isUsed.get(text) !== true)
        this.#isUsed.set(text, rules.paths.some(matchesAny([rule.pattern], outline.variables)));
      const { pattern } = loaded.schema;
      if (byPattern.has(pattern))
        rule.pattern.place.refuse(
          `${outline.prefix} has two schemas with the pattern ${quoted(pattern)}; keep only one`,
        );
      byPattern.set(pattern, loaded);
    }
    const all = [...byPattern.values()].toSorted((a, b) => compareText(a.schema.pattern, b.schema.pattern));
    const problem = this.#sizeProblem(all);
    if (problem !== null) rules.schemas[0]?.pattern.place.refuse(problem);
    return all;
  }

  #load({ prefix, variables }: Outline, rule: SchemaRule): Loaded | undefined {
    const pattern = substitute(rule.pattern, variables);
    const starred = rule.pattern.names.find((name) => variables[name]?.includes('*'));
    // The nodes match the stored pattern, and their patterns have no escape.
    const problem =
      starred === undefined
        ? patternProblem(pattern)
        : `would take the "*" in {${starred}} for a wildcard; rename the directory`;
    if (problem !== null)
      return rule.pattern.place.refuse(`for ${prefix}, the pattern ${quoted(rule.pattern.text)} ${problem}`);
    const fields = { pattern, format: rule.format ?? null, secret: rule.secret ?? false };
    if (rule.file === undefined) return { schema: { ...fields, schema: null, file: null }, compiled: null };
    const conflict = jsonSchemaConflict(rule.format);
    if (conflict !== null) return rule.file.place.refuse(`${conflict}; remove "file"`);
    const file = nodePath().posix.normalize(substitute(rule.file, variables));
    const compiled = this.#compile(file);
    if (typeof compiled === 'string')
      return rule.file.place.refuse(`the schema ${file} ${compiled}`, this.#causeOf(file));
    return { schema: { ...fields, schema: compiled.text, file }, compiled };
  }

  #causeOf(file: string): Cause {
    const found = this.#checkout.resolve(file);
    const isPlaceholder = 'path' in found && this.#placeholders.has(found.path);
    return isPlaceholder || this.#checkout.gapIn(found) !== null ? 'checkout' : 'manifest';
  }

  /** Returns the schema, or the rest of a sentence that says why it cannot be used. */
  #compile(file: string): CompiledText | string {
    const found = this.#checkout.resolve(file);
    const gap = this.#checkout.gapIn(found);
    if (gap !== null) return gap;
    if (found.kind === 'refused') return found.reason;
    if (found.kind === 'directory') return 'is a directory';
    if (found.kind === 'missing') return 'does not exist; add it, or give its target an entry with other "schemas"';
    const compiled = this.#files.get(found.path) ?? this.#readFile(found.path);
    this.#files.set(found.path, compiled);
    return typeof compiled === 'string' || compiled.problem === null ? compiled : `cannot be used: ${compiled.problem}`;
  }

  #readFile(path: string): CompiledText | string {
    let text: string;
    try {
      if (nodeFs().statSync(path).size > this.#recordBytesMax) return `exceeds ${this.#recordBytesMax} bytes`;
      const bytes = nodeFs().readFileSync(path);
      const placeholder = placeholderOf(bytes);
      if (placeholder !== null) {
        this.#placeholders.add(path);
        return placeholder.text;
      }
      this.#bytes.set(path, bytes);
      text = readText(bytes);
    } catch (error) {
      return `cannot be read: ${readProblem(error)}`;
    }
    return text.trim() === ''
      ? 'is empty; to check only the syntax, write {} instead of its path'
      : this.#validator.compile(text);
  }

  #sizeProblem(all: readonly Loaded[]): string | null {
    const { schemasMax } = schemaRecordLimits;
    if (all.length > schemasMax) return `a target can have ${schemasMax} schemas, not ${all.length}`;
    const key = JSON.stringify(all.map(({ schema, compiled }) => ({ ...schema, schema: compiled?.id, file: null })));
    const bytes =
      this.#recordBytes.get(key) ??
      encodeSchemaRecord({ schemas: all.map(({ schema }) => schema), rollout: longRolloutId }).length;
    this.#recordBytes.set(key, bytes);
    if (bytes <= this.#recordBytesMax) return null;
    const files = [...new Set(all.flatMap(({ schema }) => schema.file ?? []))].join(', ');
    return `the schemas of a target can take ${this.#recordBytesMax} bytes together, but these take ${bytes}: ${files}`;
  }
}

/** A default that needs a variable which the target lacks is dropped, unless one of the target's files would go unchecked. */
function appliesTo({ prefix, entry, variables }: Outline, { pattern, file }: SchemaRule, rules: Rules): boolean {
  if (!isBound(pattern, variables)) return false;
  if (file === undefined || isBound(file, variables)) return true;
  const name = file.names.find((each) => !Object.hasOwn(variables, each) && rules.known.has(each));
  const path = rules.paths.find(matchesAny([pattern], variables));
  if (name !== undefined && path !== undefined)
    entry.place.refuse(
      `${prefix} has no variable {${name}}, which the default schema for its file ${path} needs (line ${file.place.line}); give this entry its own "schemas", or schemas: {} for none`,
    );
  return false;
}
