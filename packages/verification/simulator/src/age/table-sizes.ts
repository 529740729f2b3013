import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';

// JavaScript has no reflection for private fields, and the inspector is a hundred times slower than V8's own accessor.
setFlagsFromString('--allow-natives-syntax');
const readPrivate = runInThisContext('(object, name) => %GetPrivateMember(object, name)') as (
  object: object,
  name: string,
) => unknown;

/** Sizes by the name of a table or of a kind of record. */
export type Sizes = Map<string, number>;

export function addSize(sizes: Sizes, name: string, size: number): void {
  sizes.set(name, (sizes.get(name) ?? 0) + size);
}

/**
 * Walks the objects that `roots` refer to, and sums the sizes of all maps, sets and arrays. A table is named after the
 * nearest class and its fields, as in `RetryTable.#cached`, so that its name does not depend on the route of the walk.
 * The walk cannot see the variables of closures, and does not enter objects for which `isExcluded` is true.
 */
export function tableSizes(roots: readonly object[], isExcluded: (object: object) => boolean): Sizes {
  const sizes: Sizes = new Map();
  const visited = new Set<object>();
  const queue: { readonly object: object; readonly path: string }[] = [];
  const visit = (value: unknown, path: string): void => {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || visited.has(value)) return;
    visited.add(value);
    if (!isExcluded(value)) queue.push({ object: value, path });
  };
  for (const root of roots) visit(root, 'root');
  for (const { object, path } of queue) {
    if (object instanceof Map || object instanceof Set || Array.isArray(object)) {
      addSize(sizes, path, Array.isArray(object) ? object.filter(isOccupied).length : object.size);
      const elementPath = `${path}[]`;
      for (const element of object.values()) visit(element, elementPath);
      if (object instanceof Map) for (const key of object.keys()) visit(key, elementPath);
      continue;
    }
    const type: unknown = object.constructor;
    const isInstance = typeof type === 'function' && type !== Object;
    const owner = isInstance ? type.name : path;
    for (const [name, value] of Object.entries(object)) visit(value, `${owner}.${name}`);
    if (isInstance) for (const name of privateFieldsOf(type)) visit(readPrivate(object, name), `${owner}.${name}`);
  }
  return sizes;
}

/**
 * Counts only occupied slots, because a queue clears the slots of removed elements and shortens its array only
 * occasionally.
 */
function isOccupied(element: unknown): boolean {
  return element !== undefined;
}

const privateFields = new Map<object, readonly string[]>();

/**
 * Finds a class's private fields in its source text. It omits a name that both the class and an ancestor declare,
 * because that name is ambiguous.
 */
function privateFieldsOf(type: object): readonly string[] {
  let fields = privateFields.get(type);
  if (fields === undefined) {
    let source = '';
    for (let at: unknown = type; typeof at === 'function'; at = Object.getPrototypeOf(at)) source += String(at);
    const names: string[] = source.match(/(?<=^\s*)#\w+(?=;| =)/gm) ?? [];
    fields = names.filter((name) => names.indexOf(name) === names.lastIndexOf(name));
    privateFields.set(type, fields);
  }
  return fields;
}
