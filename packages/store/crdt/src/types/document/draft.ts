import type * as Automerge from '@automerge/automerge';
import { isWellFormed } from '@skerry/base';
import {
  checkContent,
  documentDepthMax,
  loneSurrogateMessage,
  needsFloat,
  invalidDateMessage,
  refuse,
  withFloatPlaceholders,
  type DocumentPath,
  type FloatOnlyNumber,
} from './content.ts';
import { DeterministicContainers, type DocumentHandle } from './containers.ts';
import { fillContainer } from './initial.ts';

/**
 * Intercepts the writes of one edit. Every assignment and list method of the draft reaches Automerge through `handle`,
 * so this function wraps the handle's methods. The wrappers reject values that a document cannot store, preserve
 * numbers exactly, and create empty containers identically on every client (see {@link DeterministicContainers}).
 * The write of an empty list or object is deferred until the draft is next used, and includes the contents at that
 * time. Otherwise `(draft.lines ??= []).push('bread')` would lose its item, because it pushes to the assigned array and
 * Automerge stores a copy. Call the returned function at the end of the edit, to flush the last deferred write, and
 * then {@link removeGuards}.
 */
export function guardDraft(automerge: typeof Automerge, handle: DocumentHandle, draft: object): () => void {
  let deferredWrite: (() => void) | null = null;
  const flush = (): void => {
    while (deferredWrite !== null) {
      const write = deferredWrite;
      deferredWrite = null;
      write();
    }
  };
  cacheListLengths(handle);
  flushBeforeEachCall(handle, flush);
  const containers = new DeterministicContainers(automerge, handle);
  const putObject = handle.putObject.bind(handle);
  const tryCreateEmpty = (object: string, name: string | number, value: unknown): boolean => {
    if (typeof name === 'number') return false;
    if (pathOf(handle, object).length >= documentDepthMax)
      refuse([...pathOf(handle, object), name], `a document can be at most ${documentDepthMax} levels deep`);
    return containers.tryCreate(object, name, value === '' ? 'text' : Array.isArray(value) ? 'list' : 'map');
  };

  guardValues(handle);
  const putTree = handle.putObjectFromHydrate.bind(handle);
  const guards: Partial<DocumentHandle> = {
    putObject(object, prop, value) {
      checkValue(handle, { object, step: prop }, value);
      if (value === '' && tryCreateEmpty(object, prop, value)) return idAt(handle, object, prop);
      return putObject(object, prop, value);
    },
    putObjectFromHydrate(object, prop, value: object) {
      flush();
      const write = (): void => void putTree(object, prop, value);
      if (Object.keys(value).length > 0) write();
      else {
        deferredWrite = () => {
          if (!tryCreateEmpty(object, prop, value)) write();
          else if (Object.keys(value).length > 0)
            fillContainer(memberAt(draft, [...pathOf(handle, object), prop]), value);
        };
      }
      // The draft ignores the returned object ID.
      return '';
    },
  };
  Object.assign(handle, guards);
  return flush;
}

/** Wraps the handle's write methods, so that they reject unsupported values and preserve numbers exactly. */
function guardValues(handle: DocumentHandle): void {
  const put = handle.put.bind(handle);
  const insert = handle.insert.bind(handle);
  const insertObject = handle.insertObject.bind(handle);
  const putTree = handle.putObjectFromHydrate.bind(handle);
  const insertTree = handle.insertObjectFromHydrate.bind(handle);
  const spliceTrees = handle.spliceFromHydrate.bind(handle);
  /**
   * Automerge stores all integral numbers in a nested value as integers, so this rewrites those that must be floats.
   */
  const writeFloats = (tree: string, floats: readonly FloatOnlyNumber[]): string => {
    for (const { path, value } of floats) {
      const parent = path.slice(0, -1).reduce<string>((id, step) => idAt(handle, id, step), tree);
      put(parent, path.at(-1) ?? 0, value, 'f64');
    }
    return tree;
  };
  const guards: Partial<DocumentHandle> = {
    put(object, step, value, kind) {
      checkScalar(handle, { object, step }, { value, kind });
      put(object, step, value, kindOf(value, kind));
    },
    insert(object, step, value, kind) {
      checkScalar(handle, { object, step }, { value, kind });
      insert(object, step, value, kindOf(value, kind));
    },
    insertObject(object, step, value) {
      checkValue(handle, { object, step }, value);
      return insertObject(object, step, value);
    },
    putObjectFromHydrate(object, step, value: object) {
      const floats = checkValue(handle, { object, step }, value);
      return writeFloats(putTree(object, step, floats.length === 0 ? value : withFloatPlaceholders(value)), floats);
    },
    insertObjectFromHydrate(object, step, value) {
      const floats = checkValue(handle, { object, step }, value);
      return writeFloats(insertTree(object, step, floats.length === 0 ? value : withFloatPlaceholders(value)), floats);
    },
    spliceFromHydrate(object, index, deleted, values: readonly unknown[]) {
      const floats = values.flatMap((value, i) =>
        checkValue(handle, { object, step: index + i }, value).map((found) => ({
          ...found,
          path: [index + i, ...found.path],
        })),
      );
      spliceTrees(object, index, deleted, floats.length === 0 ? values : withFloatPlaceholders(values));
      writeFloats(object, floats);
    },
  };
  Object.assign(handle, guards);
}

/**
 * A draft reads the length of a list for each item that it assigns, and Automerge counts all items for that. An edit of
 * every item would therefore take quadratic time.
 */
function cacheListLengths(handle: DocumentHandle): void {
  const lengths = new Map<string, number>();
  const count = handle.length.bind(handle);
  handle.length = (object) => {
    const length = lengths.get(object) ?? count(object);
    if (!lengths.has(object) && handle.objInfo(object).type === 'list') lengths.set(object, length);
    return length;
  };
  for (const [name, editOf] of Object.entries(listEdits))
    wrap(handle, name, (method, args) => {
      const [object, index] = args as [string, number];
      const length = lengths.get(object);
      // The list is counted again if the call throws, or its range is not within the list.
      lengths.delete(object);
      const result = method(...args);
      const { deleted, inserted } = editOf(args);
      if (length !== undefined && Number.isInteger(deleted) && deleted >= 0 && index + deleted <= length)
        lengths.set(object, length - deleted + inserted);
      return result;
    });
}

/** The handle methods that change the length of a list. Their first arguments are the list and an index. */
const listEdits: Record<string, (args: readonly unknown[]) => { deleted: number; inserted: number }> = {
  insert: () => ({ deleted: 0, inserted: 1 }),
  insertObject: () => ({ deleted: 0, inserted: 1 }),
  insertObjectFromHydrate: () => ({ deleted: 0, inserted: 1 }),
  delete: () => ({ deleted: 1, inserted: 0 }),
  splice: ([, , deleted]) => ({ deleted: deleted as number, inserted: 0 }),
  spliceFromHydrate: ([, , deleted, values]) => ({ deleted: deleted as number, inserted: (values as []).length }),
};

/** The location of an object's property or a list's item. */
interface Location {
  readonly object: string;
  readonly step: string | number;
}

function pathOf(handle: DocumentHandle, object: string): DocumentPath {
  return handle.objInfo(object).path ?? [];
}

function checkValue(handle: DocumentHandle, { object, step }: Location, value: unknown): readonly FloatOnlyNumber[] {
  if (typeof step === 'string' && !isWellFormed(step))
    refuse(pathOf(handle, object), `the name ${JSON.stringify(step)} ${loneSurrogateMessage}`);
  return checkContent(value, () => [...pathOf(handle, object), step]);
}

function checkScalar(
  handle: DocumentHandle,
  at: Location,
  { value, kind }: { value: unknown; kind: Kind | undefined },
): void {
  checkValue(handle, at, value);
  if (kind === 'timestamp' && Number.isNaN(value)) refuse([...pathOf(handle, at.object), at.step], invalidDateMessage);
}

function kindOf(value: unknown, kind: Kind | undefined): Kind | undefined {
  return kind === 'int' && typeof value === 'number' && needsFloat(value) ? 'f64' : kind;
}

/** The handle methods through which drafts and text edits read and write. */
const draftMethods = [
  'delete',
  'get',
  'getAll',
  'getWithType',
  'increment',
  'insert',
  'insertObject',
  'insertObjectFromHydrate',
  'keys',
  'length',
  'put',
  'putObject',
  'putObjectFromHydrate',
  'splice',
  'spliceFromHydrate',
  'text',
  'updateText',
] as const satisfies readonly (keyof DocumentHandle)[];

/** The wrappers are own properties of the handle, which hide the methods of its class. */
export function removeGuards(handle: DocumentHandle): void {
  for (const name of draftMethods) delete (handle as Partial<DocumentHandle>)[name];
}

function flushBeforeEachCall(handle: DocumentHandle, flush: () => void): void {
  for (const name of draftMethods)
    wrap(handle, name, (method, args) => {
      flush();
      return method(...args);
    });
}

type Method = (...args: readonly unknown[]) => unknown;

function wrap(
  handle: DocumentHandle,
  name: string,
  around: (method: Method, args: readonly unknown[]) => unknown,
): void {
  const methods = handle as unknown as Record<string, Method>;
  const method = methods[name]?.bind(handle);
  if (method === undefined) throw new TypeError(`Automerge has no ${name}`);
  methods[name] = (...args) => around(method, args);
}

function memberAt(draft: object, path: DocumentPath): object {
  return path.reduce((at, step) => (at as Record<string | number, object>)[step] as object, draft);
}

type Kind = Parameters<DocumentHandle['put']>[3];

function idAt(handle: DocumentHandle, object: string, step: string | number): string {
  return String(handle.getWithType(object, step)?.[1]);
}
