import type { TypedValueType } from './change.ts';
import type { AnyType } from './type.ts';

interface CliTypeEntry {
  readonly type: TypedValueType;
  /** The name in `skerry <command>`. */
  readonly command: string;
  readonly about: string;
  /** Loads the type on demand, because most commands need no type. */
  readonly load: () => Promise<AnyType>;
}

export const cliTypes: readonly CliTypeEntry[] = [
  {
    type: 'counter',
    command: 'counter',
    about: 'read and update counters, which sum the additions of all regions',
    load: async () => (await import('./counter.ts')).counter,
  },
  {
    type: 'boundedCounter',
    command: 'bounded',
    about: 'read and update bounded counters, which do not go below 0 (stock, quotas)',
    load: async () => (await import('./bounded.ts')).bounded,
  },
  {
    type: 'set',
    command: 'set',
    about: 'read and update sets; an add wins over a concurrent remove',
    load: async () => (await import('./set.ts')).set,
  },
  {
    type: 'map',
    command: 'map',
    about: 'read and update maps, whose fields hold JSON and merge separately',
    load: async () => (await import('./map.ts')).map,
  },
  {
    type: 'flag',
    command: 'flag',
    about: 'read and update boolean flags; an enable wins over a concurrent disable',
    load: async () => (await import('./flag.ts')).flag,
  },
  {
    type: 'multiRegister',
    command: 'multi',
    about: 'read and write multi-value registers, which keep all concurrent values',
    load: async () => (await import('./multi.ts')).multi,
  },
  {
    type: 'document',
    command: 'doc',
    about: 'read and edit JSON documents, which merge concurrent edits',
    load: async () => (await import('./document.ts')).document,
  },
];

/**
 * Loads a type's implementation. The result is loosely typed, so callers must pass it only changes and values of that
 * type.
 */
export function cliType(type: TypedValueType): Promise<AnyType> {
  const listed = cliTypes.find((one) => one.type === type);
  if (listed === undefined) throw new Error(`unknown type ${type}`);
  return listed.load();
}
