import { deflateSync, inflateSync } from 'node:zlib';
import { utf8Decode } from '@skerry/base';
import { lostValue, type Knowledge, type Raw } from '@skerry/recipes/copy';
import { keyVersionOf } from './key-version.ts';
import { entriesOf, versionOf, type Version } from './version.ts';

/*
 * The *memory* is the metadata that an instance saves with its values: session tokens, and the versions of keys and
 * deletes. It keeps a restarted instance from reverting to older values (I24). It is compressed JSON in base64. It
 * includes a value only if the saved values lack it: a value that a later layer hides, or one that is not a register,
 * which the agent saves as JSON.
 */

export interface Memory {
  /** The name of the cluster that the values come from. A memory that release 0.5 saved lacks it. */
  readonly cluster?: string | undefined;
  /** The session tokens of the watches. */
  readonly tokens: readonly string[];
  /** By key or prefix, in the order of the layers. */
  readonly layers: readonly (readonly [target: string, known: Knowledge])[];
}

interface SavedLayer {
  readonly target: string;
  readonly names: readonly string[];
  /** The version of each key, in the order of `names`. */
  readonly versions: readonly string[];
  /** Registers are in base64. */
  readonly values: readonly (readonly [name: string, value: string | Raw])[];
  readonly deleted: readonly (readonly [key: string, version: string])[];
  readonly forgotten: string;
}

interface Saved {
  readonly format: 1;
  readonly cluster?: string | undefined;
  readonly tokens: readonly string[];
  /** The digest of the values that belong to this memory. */
  readonly digest: string;
  readonly layers: readonly SavedLayer[];
  /** The encryption formats by which those values were merged, if any. */
  readonly decrypts?: readonly string[];
}

/** Encodes a memory. `version` has the values that are saved with it, which are the layers merged according to `decrypts`. */
export function encodeMemory(
  { cluster, tokens, layers }: Memory,
  version: Version,
  decrypts: readonly string[],
): string {
  const savedLayers = layers.map(([target, { held, deleted, forgotten }]): SavedLayer => {
    const entries = Array.from(held, ([key, entry]) => ({ name: key.slice(target.length), ...entry }));
    const values = entries
      .filter(({ name, raw }) => raw.kind !== 'register' || version.entries.get(name) !== raw)
      .map(
        ({ name, raw }) => [name, raw.kind === 'register' ? Buffer.from(raw.bytes).toString('base64') : raw] as const,
      );
    const [names, versions] = [entries.map(({ name }) => name), entries.map(({ version }) => version)];
    return { target, names, versions, values, deleted: [...deleted], forgotten };
  });
  const saved: Saved = {
    format: 1,
    cluster,
    tokens,
    digest: version.digest,
    layers: savedLayers,
    ...(decrypts.length > 0 && { decrypts }),
  };
  return deflateSync(JSON.stringify(saved)).toString('base64');
}

/** Null if the text is damaged or has an unknown format. If `values` are not the ones that were saved with it, they count as lost. */
export function decodeMemory(text: string, values: ReadonlyMap<string, Raw>): Memory | null {
  try {
    const saved = JSON.parse(inflateSync(Buffer.from(text, 'base64')).toString()) as Saved;
    if ((saved.format as number) !== 1) return null;
    const layersWith = (given: typeof values): Memory['layers'] =>
      saved.layers.map((layer) => [layer.target, knowledgeOf(layer, given)]);
    const layers = layersWith(values);
    const isIntact = versionOf(entriesOf(layers, saved.decrypts)).digest === saved.digest;
    const named = typeof saved.cluster === 'string' && { cluster: saved.cluster };
    return { ...named, tokens: [...saved.tokens], layers: isIntact ? layers : layersWith(new Map()) };
  } catch {
    return null;
  }
}

/** Returns the name of the cluster whose values were saved with this `PrefixVersion.memory`, or null if it has none. */
export function clusterOfMemory(text: string): string | null {
  return decodeMemory(text, new Map())?.cluster ?? null;
}

/** The newest key version of the values that were saved with the memory. */
export function savedKeyVersion(memory: Memory | null, decrypts: readonly string[]): string | null {
  return memory && keyVersionOf(memory.layers, entriesOf(memory.layers, decrypts));
}

/** The values with the types that they had before they were saved as bytes. */
export function withTypes(values: ReadonlyMap<string, Raw>, memory: Memory | null): ReadonlyMap<string, Raw> {
  const typed = entriesOf(memory?.layers ?? []);
  const isSavedAs = (raw: Raw, saved: Raw): boolean =>
    raw.kind === 'plain' && saved.kind === 'register' && JSON.stringify(raw.value) === utf8Decode(saved.bytes);
  return new Map(
    Array.from(values, ([name, saved]) => {
      const raw = typed.get(name);
      return [name, raw !== undefined && isSavedAs(raw, saved) ? raw : saved];
    }),
  );
}

function knowledgeOf(layer: SavedLayer, values: ReadonlyMap<string, Raw>): Knowledge {
  const own = new Map(layer.values);
  const held = layer.names.map((name, at) => {
    const value = own.get(name) ?? values.get(name) ?? lostValue;
    const raw: Raw =
      typeof value === 'string' ? { kind: 'register', bytes: new Uint8Array(Buffer.from(value, 'base64')) } : value;
    return [layer.target + name, { raw, version: layer.versions[at] ?? '' }] as const;
  });
  return { held: new Map(held), deleted: new Map(layer.deleted), forgotten: layer.forgotten };
}
