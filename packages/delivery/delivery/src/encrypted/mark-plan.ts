import { KeyPatterns, type PrefixSchema } from '@skerry/delivery-records';
import { isEncryptionFormat, type EncryptionFormat } from '@skerry/protocol';
import type { Plan } from '../plan-types.ts';
import { plaintextIn } from './findings.ts';
import { encryptionOfValues, plainTwinsOf } from './names.ts';

/**
 * Prepares a plan for printing. It sets `encryption` on the entries whose name or schema requires encryption. It sets
 * `secret` on those entries and on their plain forms, such as `db.yaml` for `db.sops.yaml`. `schemas` are the schemas
 * of the plan's target.
 */
export function markEncrypted(plan: Plan, schemas: readonly PrefixSchema[] = []): Plan {
  const { prefix, unchanged, unmanagedKeys = [] } = plan;
  const twins = plainTwinsOf([
    ...[...plan.entries, ...plan.problems].map(({ key }) => key),
    ...[...unchanged.keys()].map((path) => prefix + path),
    ...unmanagedKeys,
  ]);
  // The change that encrypts a file may also move it to another directory, such as another layer.
  const twinNames = new Set(Array.from(twins, baseNameOf));
  const formatOf = formatFinder([...schemas, ...(plan.schemas?.stored ?? [])]);
  const refused = refusedFormats(plan);
  const leaks = new Set(plan.problems.flatMap(({ key, reason }) => (reason === 'plaintext' ? key : [])));
  const entries = plan.entries.map((entry) => {
    const { key, stored, file } = entry;
    const isExposed = [stored?.value, file].some((value) => plaintextIn(key, value) !== null);
    const own = encryptionOfValues(key, [stored?.value, file]) ?? (isExposed ? 'sops' : null);
    const encryption = entry.encryption ?? refused.get(key) ?? own ?? formatOf(key.slice(prefix.length));
    if (encryption !== undefined)
      return { ...entry, encryption, secret: true, isRefused: refused.has(key) || leaks.has(key) };
    const isTwin = twins.has(key) || (file === null && twinNames.has(baseNameOf(key)));
    return isTwin ? { ...entry, secret: true } : entry;
  });
  return { ...plan, entries };
}

function baseNameOf(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

/** A plan does not know the operators' schemas, but a node's refusal of a file names the format that they require. */
function refusedFormats({ problems }: Plan): Map<string, EncryptionFormat> {
  const formats = new Map<string, EncryptionFormat>();
  for (const { key, violation } of problems)
    if (violation?.encryption !== undefined) formats.set(key, violation.encryption);
  return formats;
}

function formatFinder(schemas: readonly PrefixSchema[]): (path: string) => EncryptionFormat | undefined {
  const patterns = new KeyPatterns<EncryptionFormat>();
  for (const { pattern, format } of schemas) if (isEncryptionFormat(format)) patterns.add(pattern, format);
  return (path) => patterns.match(path)[0];
}
