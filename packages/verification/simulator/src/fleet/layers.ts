import type { Changes, Values } from './values.ts';

/* A naive model of layers, which shares no code with the product. `directories` are an instance's layers, the lowest first. */

/** The directories of an instance's layers, each with its slash. `['']` is the whole prefix. */
export function directoriesOf(layers: readonly string[], region: string): string[] {
  return layers.length === 0 ? [''] : layers.map((layer) => `${layer.replace('{region}', region)}/`);
}

/** The values that an instance runs if the prefix holds `stored`. */
export function merge(directories: readonly string[], stored: Values): Values {
  const merged = new Map<string, string>();
  for (const directory of directories)
    for (const [key, value] of stored) if (key.startsWith(directory)) merged.set(key.slice(directory.length), value);
  return merged;
}

export function withChanges(stored: Values, changes: Changes): Values {
  const changed = new Map(stored);
  for (const [key, value] of changes) {
    if (value === null) changed.delete(key);
    else changed.set(key, value);
  }
  return changed;
}

/** The name under which an instance reads the key, or undefined if it does not read it. */
export function nameOf(directories: readonly string[], key: string): string | undefined {
  const directory = directories.find((one) => key.startsWith(one));
  return directory === undefined ? undefined : key.slice(directory.length);
}

/** The changed keys that an instance would run: the value of their name changes, and no key of a later layer hides them. */
export function keysInEffect(directories: readonly string[], stored: Values, changes: Changes): string[] {
  const changed = withChanges(stored, changes);
  const [before, after] = [merge(directories, stored), merge(directories, changed)];
  return [...changes.keys()].filter((key) => {
    const name = nameOf(directories, key);
    if (name === undefined || before.get(name) === after.get(name)) return false;
    const later = directories.slice(directories.findIndex((one) => key.startsWith(one)) + 1);
    return stored.get(key) !== changed.get(key) && !later.some((directory) => changed.has(directory + name));
  });
}

/** A candidate, with what is needed to recognize it in the values of an instance. */
export interface Candidate {
  readonly changes: Changes;
  /** The stored values when it was planned. */
  readonly replaced: Values;
}

/** True if `values` shows the change of `key`, so that an instance with these values really runs it. */
export function showsChange(
  { changes, replaced }: Candidate,
  key: string,
  { directories, values }: { readonly directories: readonly string[]; readonly values: Values },
): boolean {
  const name = nameOf(directories, key);
  if (name === undefined || values.size === 0) return false;
  const [value, running] = [changes.get(key), values.get(name)];
  if (value !== null) return running === value;
  // Only the delete of an override can uncover another value.
  return running === undefined || (!key.startsWith(directories[0] ?? '') && running !== replaced.get(key));
}
