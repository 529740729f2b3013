import { createHash } from 'node:crypto';
import { decryptedName } from '@skerry/delivery-records';
import type { Raw } from '@skerry/recipes/copy';

/** The changes of a candidate that take effect after an instance's layers. */
export interface Effect {
  /** The indexes of the changes in the rollout's start record. */
  readonly indexes: readonly number[];
  /** The field `runs` of a report. */
  readonly encoded: string | undefined;
}

/** Everything that an instance runs at one time. */
export interface Version {
  /** By name: the key without its prefix. */
  readonly entries: ReadonlyMap<string, Raw>;
  /** Equal for equal entries, so a promotion does not change it. */
  readonly digest: string;
  /** The rollout, if some entries are not the stored ones. */
  readonly rollout: string | null;
  /** See `keyVersionOf`. A candidate has that of the stored values under it. */
  readonly keyVersion?: string | null | undefined;
  /** The candidate's effect. It is present if `rollout` is not null. */
  readonly effect?: Effect;
  /** Set if some entries come from pending writes. Such a version is never saved, and never becomes the last good one. */
  readonly pending?: true;
  /** The text to save with stored values (see `memory.ts`). It is empty for a candidate, and with `pending`. */
  readonly memory: () => string;
}

/** Values that replace stored ones, by whole key. Null removes the key. */
export interface Overrides {
  readonly rollout: string;
  readonly effect: Effect;
  readonly values: ReadonlyMap<string, Uint8Array | null>;
  /** Some of the values are promoted, and have not arrived as stored ones yet. */
  readonly hasPromoted: boolean;
}

/** The keys and prefixes of a binding with their values, in order. */
type HeldLayers = readonly (readonly [
  target: string,
  layer: { readonly held: ReadonlyMap<string, { readonly raw: Raw }> },
])[];

export function versionOf(entries: ReadonlyMap<string, Raw>, rollout: string | null = null): Version {
  const hash = createHash('sha256');
  for (const [name, raw] of [...entries].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    if (raw.kind === 'register') hash.update(JSON.stringify([name, raw.bytes.length])).update(raw.bytes);
    else hash.update(JSON.stringify([name, raw]));
  }
  return { entries, digest: hash.digest('hex').slice(0, 16), rollout, memory: () => '' };
}

/**
 * Overlays the layers by name, which is the key without its prefix. A later layer overrides an earlier one. A key in one of the formats
 * `decrypts` keeps its stored name, but overrides and is overridden under its decrypted name.
 */
export function entriesOf(layers: HeldLayers, decrypts: readonly string[] = []): Map<string, Raw> {
  const entries = new Map<string, Raw>();
  const conflicts = new Map<string, Raw>();
  const suppliers = new Map<string, { readonly layer: number; readonly name: string }>();
  for (const [layer, [target, { held }]] of layers.entries()) {
    for (const [key, { raw }] of held) {
      const name = key.slice(target.length);
      if (decrypts.length > 0) {
        const plainName = decryptedName(name, decrypts);
        const earlier = suppliers.get(plainName);
        if (earlier !== undefined) entries.delete(earlier.name);
        if (earlier?.layer === layer) conflicts.set(plainName, conflictOf([target + earlier.name, key]));
        suppliers.set(plainName, { layer, name });
      }
      entries.set(name, raw);
    }
  }
  for (const [plainName, conflict] of conflicts) {
    entries.delete(suppliers.get(plainName)?.name ?? plainName);
    entries.set(plainName, conflict);
  }
  return entries;
}

function conflictOf(keys: readonly string[]): Raw {
  const named = keys.toSorted().map((key) => JSON.stringify(key));
  return { kind: 'unreadable', why: `both ${named.join(' and ')} have this name once decrypted; remove one of them` };
}

interface Stored {
  readonly layers: HeldLayers;
  readonly isPrefix: boolean;
  readonly decrypts: readonly string[];
  readonly version?: Version;
}

/** The pending writes that change an instance's values. */
export interface Pending {
  /** By whole key. Null removes the key. */
  readonly values: ReadonlyMap<string, Raw | null>;
  /** The stored values with these writes. */
  readonly version: Version;
}

/** Null if the writes change no value that the instance runs. */
export function pendingOver(stored: Required<Stored>, values: Pending['values']): Pending | null {
  if (values.size === 0) return null;
  const version = versionOf(entriesWith(stored, values));
  if (version.digest === stored.version.digest) return null;
  return { values, version: { ...version, keyVersion: stored.version.keyVersion, pending: true } };
}

/** A pending write takes precedence over the candidate. */
export function overridden(
  stored: Stored & { readonly pending?: Pending | null },
  { rollout, effect, values }: Overrides,
): Version {
  const changes = new Map<string, Raw | null>();
  for (const [key, bytes] of values) changes.set(key, bytes && { kind: 'register', bytes });
  for (const [key, raw] of stored.pending?.values ?? []) changes.set(key, raw);
  const version = {
    ...versionOf(entriesWith(stored, changes), rollout),
    effect,
    keyVersion: stored.version?.keyVersion,
  };
  return stored.pending ? { ...version, pending: true } : version;
}

/** Changes each layer before they are overlaid, so a changed default stays below a stored override, as it will once it is stored. */
function entriesWith(stored: Stored, changes: ReadonlyMap<string, Raw | null>): Map<string, Raw> {
  const layers = stored.layers.map(([target, layer]): HeldLayers[number] => {
    const held = new Map(layer.held);
    for (const [key, raw] of changes) {
      if (raw === null) held.delete(key);
      else if (stored.isPrefix ? key.startsWith(target) : key === target) held.set(key, { raw });
    }
    return [target, { held }];
  });
  return entriesOf(layers, stored.decrypts);
}
