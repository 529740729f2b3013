import { decryptedName, encryptionOf, equivalentNames } from '@skerry/delivery-records';
import { encryptionFormats } from '@skerry/protocol';
import type { Decisions } from './change-set.ts';
import type { Plan, PlanEntry, Problem } from './plan-types.ts';

/**
 * Finds the keys that would be both a file and a directory after an apply, such as `sites` and `sites/one`. An agent cannot write such a
 * prefix, so it takes no further change. It also finds the keys that would decrypt to the same name, such as `db.yaml` and `db.sops.yaml`.
 * Only clashes that involve a file of the plan count.
 */
export function findClashes(plan: Plan, drift?: Decisions['drift']): Problem[] {
  const { prefix, entries, unchanged, unmanagedKeys = [] } = plan;
  const stays = ({ action }: PlanEntry): boolean => action === 'orphan' || (action === 'drift' && drift === 'keep');
  const files = new Set([...unchanged.keys()].map((path) => prefix + path));
  const remedies = new Map(unmanagedKeys.map((key) => [key, `Delete ${key}, which no apply wrote`]));
  for (const entry of entries) {
    const { key, action, file, stored } = entry;
    if (!stays(entry)) {
      if (file !== null) files.add(key);
    } else if (stored !== null)
      remedies.set(key, action === 'orphan' ? `Delete ${key}, for example with --prune` : `Do not keep ${key}`);
  }
  const clashes = new Map<string, Problem>();
  for (const below of [...files, ...remedies.keys()]) {
    for (let at = below.indexOf('/', prefix.length); at >= 0; at = below.indexOf('/', at + 1)) {
      const key = below.slice(0, at);
      const isClash = files.has(key) || (remedies.has(key) && files.has(below));
      if (!isClash || clashes.has(key)) continue;
      const remedy = remedies.get(key) ?? remedies.get(below) ?? 'Rename one of them';
      const message = `${key} would be both a file and the directory of ${below}, so agents would take no further change. ${remedy}`;
      clashes.set(key, { key, message });
    }
  }
  return [...clashes.values(), ...findTwins(files, remedies)];
}

/**
 * Finds the keys that would have the same name after decryption, and reports each clash under that name. `remedies`
 * maps each key that stays without a file to the advice on how to remove it.
 */
function findTwins(files: ReadonlySet<string>, remedies: ReadonlyMap<string, string>): Problem[] {
  const twins = new Map<string, Problem>();
  for (const encrypted of [...files, ...remedies.keys()].filter((key) => encryptionOf(key) !== null)) {
    const keys = equivalentNames(encrypted, encryptionFormats).filter((key) => files.has(key) || remedies.has(key));
    if (keys.length < 2 || !keys.some((key) => files.has(key))) continue;
    const key = decryptedName(encrypted);
    const [remedy = 'Keep only one of them'] = keys.flatMap((each) => remedies.get(each) ?? []);
    const message = `${keys.join(' and ')} would have the same name after decryption, so instances that decrypt them would take no further change. ${remedy}`;
    twins.set(key, { key, message });
  }
  return [...twins.values()];
}
