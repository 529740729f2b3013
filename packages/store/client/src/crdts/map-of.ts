import { utf8Encode } from '@skerry/base';
import { mapDepthMax, namesProblem, parseFields, type JsonValue, type ValueChange } from '@skerry/protocol';
import { checkText, kindOf, wrongKind } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import type { Blocking, Done, Read, WithBlocking, Written } from '../responses.ts';
import type { Followed, FollowOptions, ReadOptions, Response, UpdateOptions, WriteResponse } from '../types.ts';
import { responseOf } from '../values.ts';
import { Handle, viewOf, type TypedCalls, type ViewOf } from './typed.ts';

/** The fields of a map whose type is not specified. */
export type MapFields = Record<string, JsonValue>;

type MapChange = Extract<ValueChange, { readonly type: 'map' }>;

/** Gives {@link MapOf}, whose own `update` has other parameters, access to the calls of a handle. */
class MapCalls extends Handle<'map'> {
  override read(options: ReadOptions): ReturnType<TypedCalls['read']> {
    return super.read(options);
  }

  async change(change: MapChange, options: UpdateOptions): Promise<WriteResponse> {
    return responseOf<never>(await this.update(change, options), null);
  }

  watch<T>(options: FollowOptions): AsyncGenerator<Followed<Partial<T>>, void, undefined> {
    return this.follow(options, objectOfMap<T>);
  }
}

/**
 * A map from names to JSON values, whose fields merge separately. It keeps no history. The latest of concurrent writes of one
 * field is shown, and the conflict ledger records the others.
 */
export class MapOf<T extends object = MapFields> {
  /** The key of the value. */
  readonly key: string;
  readonly #calls: MapCalls;

  constructor(calls: TypedCalls, key: string) {
    this.key = key;
    this.#calls = new MapCalls(calls, key, 'map');
  }

  /** Reads all fields. `value` is null if the key does not exist. */
  get<B extends Blocking = undefined>(options?: WithBlocking<ReadOptions, B>): Promise<Read<Partial<T>, B>>;
  async get(options: ReadOptions = {}): Promise<Response<Partial<T>>> {
    const answer = await this.#calls.read(options);
    const view = viewOf(answer, 'map');
    return responseOf(answer, view && objectOfMap<T>(view));
  }

  /**
   * Sets these fields in one write, and creates the map if it does not exist. Each value is replaced as a whole. Other fields
   * stay, and so does a field whose given value is undefined. Rejects with a TypeError if JSON cannot hold a value as it is,
   * such as a `Buffer` or a `Date`.
   */
  update<B extends Blocking = undefined>(
    fields: Partial<T>,
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<null>, B>>;
  async update(fields: Partial<T>, options: UpdateOptions = {}): Promise<WriteResponse> {
    return this.#calls.change(mapUpdate(fields), options);
  }

  /** Removes one field or several, in one write. A concurrent write of a field wins over this call. */
  remove<B extends Blocking = undefined>(
    names: (keyof T & string) | readonly (keyof T & string)[],
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<null, string | null>, B>>;
  async remove(
    names: (keyof T & string) | readonly (keyof T & string)[],
    options: UpdateOptions = {},
  ): Promise<WriteResponse> {
    return this.#calls.change(mapRemoval(names), options);
  }

  /** Yields all fields now, and again after each change. */
  watch(options: FollowOptions = {}): AsyncGenerator<Followed<Partial<T>>, void, undefined> {
    return this.#calls.watch<T>(options);
  }
}

function objectOfMap<T = MapFields>({ fields }: ViewOf<'map'>): Partial<T> {
  return parseFields(fields) as Partial<T>;
}

export function mapUpdate(fields: object): MapChange {
  if (kindOf(fields) !== 'Object') throw wrongKind('fields', 'an object', fields);
  const members = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${JSON.stringify(name)}:${jsonOfField(name, value)}`);
  return { type: 'map', action: 'update', fields: utf8Encode(`{${members.join(',')}}`) };
}

export function mapRemoval(given: string | readonly string[]): MapChange {
  const names = Array.isArray(given) ? [...(given as readonly string[])] : [given as string];
  for (const name of names) checkText(name, 'field name');
  // The frame's encoding would replace a lone surrogate, and so remove another field.
  const problem = namesProblem(names);
  if (problem !== null) throw new SkerryError({ code: 'BAD_REQUEST', detail: problem });
  return { type: 'map', action: 'remove', names };
}

const jsonKinds: ReadonlySet<string> = new Set(['Object', 'Array', 'string', 'boolean']);

/** The advice in the error message for each type that has a usual JSON form. */
const cures: Readonly<Record<string, string>> = {
  Uint8Array: "encode it, for example with toString('base64')",
  Date: 'use toISOString() or getTime()',
};

/** Like `JSON.stringify`, but refuses the values that it would drop or alter, so that a read returns what was written. */
function jsonOfField(name: string, field: unknown): string {
  const what = `the field ${JSON.stringify(name)}`;
  const depths = new Map<unknown, number>();
  return JSON.stringify(field, function (this: Record<string, unknown>, property: string) {
    // The replacer's second argument has already passed through the value's `toJSON`.
    const value = this[property];
    const depth = (depths.get(this) ?? 1) + 1;
    const isOmitted = value === undefined && depth > 2 && !Array.isArray(this);
    if (value === null || isOmitted || Number.isFinite(value)) return value;
    const kind = kindOf(value);
    const hasConversion = typeof (value as { toJSON?: unknown } | undefined)?.toJSON === 'function';
    if (!jsonKinds.has(kind) || hasConversion) {
      const { message } = wrongKind(what, 'JSON values', value);
      const cure = cures[kind] ?? (hasConversion ? 'use the result of its toJSON()' : null);
      throw new TypeError(cure === null ? message : `${message}: ${cure}`);
    }
    if (typeof value !== 'object') return value;
    if (depth > mapDepthMax) throw new TypeError(`${what}: a map can be at most ${mapDepthMax} levels deep`);
    depths.set(value, depth);
    return value;
  });
}
