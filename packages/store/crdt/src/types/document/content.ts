import { isWellFormed } from '@skerry/base';

/** The property names and list indexes that lead from a document's root to one of its values. */
export type DocumentPath = readonly (string | number)[];

/** Edits within the strings of a document. Unlike an assignment, these edits merge with concurrent edits. */
export interface TextEdits {
  /** In the string at `path` (keys and indexes), replaces `deleteCount` UTF-16 code units at `at` with `insert`. */
  readonly splice: (path: readonly (string | number)[], at: number, deleteCount: number, insert: string) => void;
  /** Sets the string at `path` to `text`, changing only the parts that differ. */
  readonly update: (path: readonly (string | number)[], text: string) => void;
}

/**
 * Automerge and JSON parsers traverse documents recursively, and overflow the stack at somewhat more than 1,000 levels.
 */
export const documentDepthMax = 500;

/** Formats a path as `a.b[0]["x.y"]`. A very long path is truncated. */
export function documentPathText(path: DocumentPath, stepsShownMax = 12): string {
  const steps = path.slice(0, stepsShownMax).map((step, i) => {
    if (typeof step === 'number') return `[${step}]`;
    if (/[.[\]:=]|^$/.test(step)) return `[${JSON.stringify(step)}]`;
    return i === 0 ? step : `.${step}`;
  });
  return `${steps.join('')}${path.length > stepsShownMax ? '…' : ''}`;
}

/** A number that Automerge would store as an integer, so that it would be rounded or be read back as a bigint. */
export interface FloatOnlyNumber {
  /** Relative to the value that was checked. */
  readonly path: DocumentPath;
  readonly value: number;
}

/** True if `value` must be stored explicitly as a float to be read back unchanged. */
export function needsFloat(value: number): boolean {
  return Object.is(value, -0) || (Number.isInteger(value) && Math.abs(value) >= Number.MAX_SAFE_INTEGER);
}

/**
 * Validates `value`, and returns the positions of its {@link needsFloat} numbers. `getPath` returns the path of `value`,
 * and is called only to build an error message.
 * @throws TypeError with the path of a value that a document cannot store, such as a lone surrogate, a bigint beyond 64
 * bits, a function or a `Map`.
 */
export function checkContent(value: unknown, getPath: () => DocumentPath): FloatOnlyNumber[] {
  const floats: FloatOnlyNumber[] = [];
  const check = (at: unknown, path: DocumentPath): void => {
    const fail = (why: string): never => refuse([...getPath(), ...path], why);
    if (path.length > documentDepthMax) fail(`a document can be at most ${documentDepthMax} levels deep`);
    switch (typeof at) {
      case 'string':
        if (!isWellFormed(at)) fail(`the text ${loneSurrogateMessage}`);
        return;
      case 'number':
        if (needsFloat(at)) floats.push({ path, value: at });
        return;
      case 'bigint':
        if (BigInt.asIntN(64, at) !== at && BigInt.asUintN(64, at) !== at)
          fail(`${at} does not fit in 64 bits; store it as a string`);
        return;
      case 'boolean':
        return;
      case 'object':
        if (at === null) return;
        if (Array.isArray(at)) {
          for (const [i, item] of at.entries()) check(item, [...path, i]);
        } else if (isMap(at)) {
          for (const [name, child] of Object.entries(at)) {
            if (!isWellFormed(name)) fail(`the name ${JSON.stringify(name)} ${loneSurrogateMessage}`);
            check(child, [...path, name]);
          }
        } else if (!storableKinds.has(kindOf(at))) fail(`a document cannot store a value of type ${kindOf(at)}`);
        else if (kindOf(at) === 'Date' && Number.isNaN(Number(at))) fail(invalidDateMessage);
        return;
      default:
        fail(`a document cannot store a value of type ${typeof at}`);
    }
  };
  check(value, []);
  return floats;
}

export const loneSurrogateMessage = 'has a lone surrogate, such as half of an emoji';

export const invalidDateMessage = 'the date is invalid';

export function refuse(path: DocumentPath, why: string): never {
  throw new TypeError(`${documentPathText(path)}: ${why}`);
}

/** Must differ from every {@link needsFloat} number. Zero would not work, because Automerge skips a write of -0 over 0. */
const placeholder = 1;

/** Returns a copy with a placeholder instead of every {@link needsFloat} number. */
export function withFloatPlaceholders(value: unknown): unknown {
  if (typeof value === 'number') return needsFloat(value) ? placeholder : value;
  if (Array.isArray(value)) return value.map(withFloatPlaceholders);
  if (!isMap(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, child]) => [name, withFloatPlaceholders(child)]));
}

const storableKinds: ReadonlySet<string> = new Set(['Date', 'Object', 'Uint8Array']);

/** Automerge marks its own values (counters, typed numbers) with global symbols that have this prefix. */
const automergeSymbolPrefix = '_am_';

/** True for an object that a document stores field by field. */
export function isMap(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null || kindOf(value) !== 'Object') return false;
  return !Object.getOwnPropertySymbols(value).some(
    (mark) => Symbol.keyFor(mark)?.startsWith(automergeSymbolPrefix) === true,
  );
}

/**
 * The built-in tag, such as `Map`, `RegExp` or `Uint8Array`. A class instance is an `Object`, so its fields are stored.
 */
export function kindOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

export function dateOf(unixMs: number): object {
  // oxlint-disable-next-line no-restricted-globals -- This converts a stored value, and reads no clock.
  return new Date(unixMs);
}
