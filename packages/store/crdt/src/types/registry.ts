import { DecodeError } from '@skerry/base';
import type { TypeDescription } from '../type-description.ts';
import { boundedCounter } from './bounded/bounded-counter.ts';
import { counter } from './counter/counter.ts';
import { document } from './document/document.ts';
import { flag } from './flag.ts';
import { map } from './map/map.ts';
import { multiRegister } from './multi-register.ts';
import { register } from './register.ts';
import { set } from './set/set.ts';

/** All value types. Their order determines the encoding and breaks ties, so only append to it. */
type RegisteredTypes = readonly [
  typeof register,
  typeof multiRegister,
  typeof counter,
  typeof set,
  typeof flag,
  typeof document,
  typeof boundedCounter,
  typeof map,
];
const registeredTypes: RegisteredTypes = [register, multiRegister, counter, set, flag, document, boundedCounter, map];

type StateOf<T> = T extends TypeDescription<infer State, infer _W, infer _R, infer _D, infer _V> ? State : never;
type WriteOf<T> = T extends TypeDescription<infer _S, infer Write, infer _R, infer _D, infer _V> ? Write : never;
type RequestOf<T> = T extends TypeDescription<infer _S, infer _W, infer Request, infer _D, infer _V> ? Request : never;
type DeletedOf<T> = T extends TypeDescription<infer _S, infer _W, infer _R, infer Deleted, infer _V> ? Deleted : never;
type ViewOf<T> = T extends TypeDescription<infer _S, infer _W, infer _R, infer _D, infer View> ? View : never;

/** A key's state for one type. A `Value` has one or more parts. */
export type Part = StateOf<RegisteredTypes[number]>;
export type ValueType = Part['type'];
/** A write of one type, as it is replicated. */
export type TypedWrite = WriteOf<RegisteredTypes[number]>;
export type TypedRequest = RequestOf<RegisteredTypes[number]>;
/** The writes of one part that a delete observed and therefore removes. */
export type DeletedPart = DeletedOf<RegisteredTypes[number]>;
/** A live part as users see it. */
export type PartView = ViewOf<RegisteredTypes[number]>;

/** A description of any type. The compiler does not check that its arguments belong to that type, so callers must. */
type AnyType = TypeDescription<Part, TypedWrite, TypedRequest, DeletedPart, PartView>;

const types: readonly AnyType[] = registeredTypes;

export const valueTypes: readonly ValueType[] = registeredTypes.map(({ type }) => type as ValueType);

const byName: Readonly<Record<string, AnyType>> = Object.fromEntries(types.map((one) => [one.type, one]));
const byRequestCode: readonly AnyType[] = types.reduce<AnyType[]>((all, one) => {
  for (const code of one.requestCodes) all[code] = one;
  return all;
}, []);

/** The implementation of the type of a part, write or request. */
export function crdtOf({ type }: { readonly type: ValueType }): AnyType {
  return byName[type] as AnyType;
}

/** The type at this index of `valueTypes`. */
export function typeAtIndex(index: number): AnyType {
  const found = types[index];
  if (found === undefined) throw new DecodeError(`unknown value type ${index}`);
  return found;
}

export function typeByRequestCode(code: number): AnyType {
  const found = byRequestCode[code];
  if (found === undefined) throw new DecodeError(`unknown update ${code}`);
  return found;
}
