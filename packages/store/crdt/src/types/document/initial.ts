import { deterministicContainersMax, objectPropertiesMax } from './containers.ts';

type Json = Record<string, unknown>;

/** The most items passed as arguments to one `push` call. */
const itemsPerPush = 1_000;

/** The tree of containers that were created empty and must still be filled, by property name. */
interface CreatedContainers extends Map<string, CreatedContainers> {}

/**
 * Writes `content` into an empty `draft`. It first creates the containers empty, breadth-first and sorted by name, so
 * that they are identical for every `content` that has them. It then fills them, and writes all other values directly.
 */
export function fillDocument(draft: Json, content: Readonly<Json>): void {
  fill(draft, content, createContainers(draft, content));
}

/** Copies `content` into an empty list or object of a draft. */
export function fillContainer(empty: object, content: object): void {
  if (Array.isArray(content)) fillList(empty as unknown[], content);
  else fillDocument(empty as Json, content as Json);
}

function fillList(list: unknown[], items: readonly unknown[]): void {
  for (let at = 0; at < items.length; at += itemsPerPush) list.push(...items.slice(at, at + itemsPerPush));
}

function createContainers(draft: Json, content: Readonly<Json>): CreatedContainers {
  const root: CreatedContainers = new Map();
  const queue = [{ draft, content, opened: root }];
  let remaining = deterministicContainersMax;
  for (const parent of queue) {
    for (const name of Object.keys(parent.content).sort()) {
      const value = parent.content[name];
      const isList = Array.isArray(value);
      // A table is written in one assignment, which is much faster.
      if (!isList && (!isObject(value) || Object.keys(value).length > objectPropertiesMax)) continue;
      if (remaining-- <= 0) return root;
      parent.draft[name] = isList ? [] : {};
      const opened: CreatedContainers = new Map();
      parent.opened.set(name, opened);
      if (!isList) queue.push({ draft: parent.draft[name] as Json, content: value as Json, opened });
    }
  }
  return root;
}

function fill(draft: Json, content: Readonly<Json>, opened: CreatedContainers): void {
  for (const name of Object.keys(content).sort()) {
    const value = content[name];
    const inner = opened.get(name);
    if (inner === undefined) draft[name] = value;
    else if (Array.isArray(value)) fillList(draft[name] as unknown[], value);
    else fill(draft[name] as Json, value as Json, inner);
  }
}

/** True for a plain object, but not for a non-JSON value of Automerge, such as a date. */
function isObject(value: unknown): value is Json {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}
