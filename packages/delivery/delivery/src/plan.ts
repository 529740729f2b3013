import { utf8Length } from '@skerry/base';
import { SkerryError, type CallOptions, type Violation } from '@skerry/client';
import { encryptionOf, type ChangeRule, type PrefixSchema } from '@skerry/delivery-records';
import { isRecipeKey, validateEntriesMax, violationText } from '@skerry/protocol';
import { encryptionProblem } from '@skerry/schemas/encrypted';
import { compare } from './compare.ts';
import {
  encryptionWarnings,
  plaintextIn,
  plaintextText,
  recognize,
  storedPlaintextText,
} from './encrypted/findings.ts';
import { leakRemedy, leakText } from './encrypted/leaks.ts';
import { findPlainCopies } from './encrypted/plain-copies.ts';
import { tooManyFiles } from './errors.ts';
import { matchesAnyPattern } from './manifest/patterns.ts';
import type { Files, Plan, PlanEntry, Problem } from './plan-types.ts';
import { recordEntryBytes, type Attribution } from './record.ts';
import { readRules, rulesOn } from './rules.ts';
import { readSchemaChange } from './schema-change.ts';
import { readSnapshot } from './snapshot.ts';
import { callOptionsOf, limitsOf, type Limits, type Store } from './store.ts';
import { validateWithoutPlaintext } from './validate-files.ts';

/** Options for {@link plan}. A deadline applies to each request. */
export interface PlanOptions extends CallOptions {
  /** Precedes the path of each file in its key. It must end with `/`. */
  readonly prefix: string;
  /** If true, the plan deletes the recorded keys whose files are gone. The default is false. */
  readonly prune?: boolean;
  /** True of the paths that were left out of `files`. Their keys are never pruned. */
  readonly isExcluded?: (path: string) => boolean;
  /** True of the paths whose files git ignores. Their entries are marked, and no message quotes them. */
  readonly isGenerated?: (path: string) => boolean;
  /** The paths whose files hold a private key. No message quotes them. */
  readonly privateKeys?: ReadonlySet<string> | undefined;
  /** The paths that are stored although they look like unencrypted secrets, as patterns or as a test. By default, such a file is a problem. */
  readonly generated?: readonly string[] | ((path: string) => boolean) | undefined;
  /** True of the paths that other programs write. Such a key is not drift if it returns after it was pruned. */
  readonly isUnmanaged?: (path: string) => boolean;
  /**
   * The schemas that the prefix should have. If this is set, the caller must check the files against these schemas, and
   * the node checks them only against the operators' schemas. By default, the stored schemas stay in force.
   */
  readonly schemas?: readonly PrefixSchema[];
  /** The protections and freezes, if the caller has read them for several plans. */
  readonly rules?: readonly ChangeRule[] | undefined;
  /** Called with the number of keys that the current step has finished. */
  readonly onProgress?: (step: 'read' | 'validate' | 'history', count: number) => void;
}

const historyReadsMax = 32;
const historyTimeoutMs = 5_000;

/** Compares files with the keys under a prefix, and validates the files that differ. It needs `read` on the whole prefix. */
export async function plan(db: Store, files: Files, options: PlanOptions): Promise<Plan> {
  const { prefix, prune = false, isExcluded, onProgress } = options;
  const { valueBytesMax } = limitsOf(db);
  const recordBytes = [...files.keys()].reduce((sum, path) => sum + recordEntryBytes(path), 0);
  if (recordBytes > valueBytesMax) throw tooManyFiles(valueBytesMax);
  const snapshot = await readSnapshot(db, files, {
    prefix,
    call: callOptionsOf(options),
    mayReturn: (path) => options.isUnmanaged?.(path) === true || isExcluded?.(path) === true,
    onProgress: (count) => onProgress?.('read', count),
  });
  const compared = compare(files, snapshot, (path) => prune && isExcluded?.(path) !== true);
  const { schemas: wanted } = options;
  const changed = compared.entries.flatMap(({ key, action }) => (action === 'orphan' ? [] : key));
  const copies = findPlainCopies(files, compared);
  const leaks = findLeaks(compared.entries, copies.originals, options);
  // The schemas are read after the apply record. If another apply changes them, the condition on that record fails.
  const [{ problems, secrets, withSchema }, authors, schemas, known] = await Promise.all([
    validate(
      db,
      compared.entries.filter(({ key }) => !leaks.has(key)),
      options,
    ),
    attributeDrift(db, compared, options),
    wanted && readSchemaChange(db, prefix, { wanted, call: callOptionsOf(options) }),
    options.rules ?? (changed.length === 0 ? [] : readRules(db, options)),
  ]);
  const entries = compared.entries.map((entry) => ({
    ...entry,
    secret: secrets.has(entry.key) || copies.keys.has(entry.key) || leaks.has(entry.key),
    ...(isGenerated(entry.key, options) && { secret: true, generated: true as const }),
    ...(withSchema.has(entry.key) && { hasSchema: true as const }),
    changedBy: authors.get(entry.key) ?? null,
  }));
  const warnings = warningsAbout(files, compared);
  const rules = rulesOn(known, changed);
  return {
    ...compared,
    entries,
    problems: [...leaks.values(), ...problems],
    ...(rules.length > 0 && { rules }),
    ...(warnings.length > 0 && { warnings }),
    ...(schemas && { schemas }),
  };
}

function isGenerated(key: string, options: PlanOptions): boolean {
  return options.isGenerated?.(key.slice(options.prefix.length)) === true;
}

/** Finds the changed files that would store a secret unencrypted, by their keys. They are not sent to the node, even for validation. */
function findLeaks(
  entries: readonly PlanEntry[],
  originals: ReadonlyMap<string, string>,
  { prefix, generated = [], schemas }: PlanOptions,
): Map<string, Problem> {
  const isAccepted = typeof generated === 'function' ? generated : matchesAnyPattern(generated);
  const leaks = new Map<string, Problem>();
  for (const { key, file } of entries) {
    if (file === null || isAccepted(key.slice(prefix.length))) continue;
    // A manifest has already checked the files that are named as encrypted ones.
    const message =
      (schemas === undefined ? decryptedSopsText(key, file) : null) ??
      leakText({ name: key, path: key, value: file, original: originals.get(key) });
    if (message !== null) leaks.set(key, { key, message, reason: 'plaintext' });
  }
  return leaks;
}

/** The ending `.age` proves less than the name of a SOPS file, because a key such as `cache.max.age` has it too. */
function decryptedSopsText(key: string, file: Uint8Array): string | null {
  const problem = encryptionOf(key) === 'sops' && recognize(key, file) === null && encryptionProblem(file, 'sops', key);
  return problem ? `${plaintextText(key, problem)}. ${leakRemedy}` : null;
}

/** A plain value in a SOPS file that is already stored must not block other changes, so it is only a warning. */
function warningsAbout(files: Files, { prefix, unchanged }: Plan): string[] {
  return [...files].flatMap(([path, value]) => {
    if (!unchanged.has(path)) return encryptionWarnings(prefix + path, path, value);
    const exposed = plaintextIn(path, value);
    return exposed === null ? [] : storedPlaintextText(prefix + path, exposed);
  });
}

interface Validated {
  readonly problems: readonly Problem[];
  /** The keys whose values are or may be secret. */
  readonly secrets: ReadonlySet<string>;
  readonly withSchema: ReadonlySet<string>;
}

async function validate(db: Store, entries: readonly PlanEntry[], options: PlanOptions): Promise<Validated> {
  const problems: Problem[] = [];
  const secrets = new Set<string>();
  const withSchema = new Set<string>();
  const storable: PlanEntry[] = [];
  const limits = limitsOf(db);
  for (const entry of entries) {
    const reason = whyNotStorable(entry, limits);
    if (reason === null) storable.push(entry);
    else {
      problems.push({ key: entry.key, message: `${entry.key}: ${reason}` });
      // The node is not asked about this key, so it may be a secret.
      secrets.add(entry.key);
    }
  }
  const { regions: _, ...call } = callOptionsOf(options);
  for (let at = 0; at < storable.length; at += validateEntriesMax) {
    const values = storable.slice(at, at + validateEntriesMax).map(({ key, file }) => ({ key, value: file }));
    const results = await validateWithoutPlaintext(db, values, call);
    for (const [i, { key, value }] of values.entries()) {
      if (results[i]?.secret !== false) secrets.add(key);
      if (results[i]?.schemas.length) withSchema.add(key);
      problems.push(...problemsOf({ key, file: value }, results[i]?.violations ?? [], options));
    }
    options.onProgress?.('validate', at + values.length);
  }
  return { problems, secrets, withSchema };
}

function problemsOf(
  { key, file }: Pick<PlanEntry, 'key' | 'file'>,
  violations: readonly Violation[],
  options: PlanOptions,
): Problem[] {
  const { prefix, schemas } = options;
  const exposed = plaintextIn(key, file);
  // This problem has no violation, so `skipSchema` cannot override it.
  if (exposed !== null && (schemas !== undefined || violations.length === 0))
    return [{ key, message: plaintextText(key, exposed), reason: 'plaintext' }];
  return violations
    .filter(({ schema }) => schemas === undefined || !schema.startsWith(prefix))
    .map((found) => {
      // The node does not know that the file is generated or holds a private key, and may have quoted it.
      const isHidden = isGenerated(key, options) || options.privateKeys?.has(key.slice(prefix.length)) === true;
      const isQuoted = found.rule !== 'encryption' && isHidden;
      const violation = isQuoted
        ? { ...found, path: '', message: `the value violates the rule "${found.rule}"` }
        : found;
      return {
        key,
        message: violationText(key, violation),
        violation,
        ...(exposed && { reason: 'plaintext' as const }),
      };
    });
}

function whyNotStorable({ key, file }: PlanEntry, { keyBytesMax, valueBytesMax }: Limits): string | null {
  if (isRecipeKey(key)) return 'the key is reserved for locks and elections';
  if (utf8Length(key) > keyBytesMax) return `the key is too long (${utf8Length(key)} bytes, limit ${keyBytesMax})`;
  return file !== null && file.length > valueBytesMax
    ? `too large (${file.length} bytes, limit ${valueBytesMax})`
    : null;
}

/** Finds the last change of each key that drifted. The history only adds detail, so a plan succeeds without it. */
async function attributeDrift(
  db: Store,
  { entries, region }: Plan,
  { signal, onProgress }: PlanOptions,
): Promise<ReadonlyMap<string, Attribution>> {
  const drifted = entries.filter(({ action }) => action === 'drift');
  const authors = new Map<string, Attribution>();
  const call = { limit: 1, blocking: false, timeoutMs: historyTimeoutMs, ...(signal && { signal }) };
  const attribute = async ({ key, stored }: PlanEntry): Promise<void> => {
    // History calls never fail over, and the home region may be down.
    const source = region === null || region === db.home ? db : db.inRegion(region);
    const [last] = (await source.history(key, call)).entries;
    // The newest entry is an earlier change if the history was off, or if the key now holds another type.
    if (last === undefined || last.baseline || !(stored === null ? last.deleted : last.version === stored.version))
      return;
    authors.set(key, { author: last.author, message: last.message, timeMs: last.timeMs });
  };
  for (let at = 0; at < drifted.length; at += historyReadsMax) {
    const results = await Promise.allSettled(drifted.slice(at, at + historyReadsMax).map(attribute));
    const errors = results.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
    for (const error of errors) if (!(error instanceof SkerryError) || error.code === 'ABORTED') throw error;
    if (errors.length === historyReadsMax) break;
    onProgress?.('history', at + results.length);
  }
  return authors;
}
