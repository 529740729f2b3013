/* Converts the steps of a transaction that read or update a data type, and their results. */
import { valueTypes, type TxnOperation, type ValueChange, type ValueType, type ValueView } from '@skerry/protocol';
import { checkKinds, wrongKind } from '../arguments.ts';
import { mapRemoval, mapUpdate } from '../crdts/map-of.ts';
import { checkAmount } from '../crdts/typed.ts';
import { SkerryError } from '../errors.ts';
import { expiryOf } from '../expiry.ts';
import type { ExpiryOptions } from '../types.ts';
import { checkKey, notText, toBytes, toView } from '../values.ts';
import type { TxnResult, TypedTxnStep } from './txn-step-types.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Builds a change from the value of the step's action, which it must check. */
type ToChange = (argument: never, step: Fields) => ValueChange;

/** The updates, by the field that holds the key and then by the field that names the action. */
const updates: Readonly<Record<string, Readonly<Record<string, ToChange>>>> = {
  counter: {
    add: (amount) => ({ type: 'counter', action: 'add', amount: checkAmount(amount, null) }),
    reset: (isMeant: unknown) => {
      if (isMeant !== true) throw wrongKind('reset', 'true', isMeant);
      return { type: 'counter', action: 'reset' };
    },
  },
  boundedCounter: {
    add: (amount) => ({ type: 'boundedCounter', action: 'add', amount: checkAmount(amount, 1) }),
    take: (amount) => ({ type: 'boundedCounter', action: 'take', amount: checkAmount(amount, 1) }),
  },
  setOf: {
    add: (element) => ({ type: 'set', action: 'add', element: toBytes(element, 'element') }),
    remove: (element) => ({ type: 'set', action: 'remove', element: toBytes(element, 'element') }),
  },
  flag: {
    enabled: (enabled: boolean) => {
      checkKinds({ enabled });
      return { type: 'flag', action: enabled ? 'enable' : 'disable' };
    },
  },
  multi: {
    value: (value, { context = null }) => {
      checkKinds({ context });
      return { type: 'multiRegister', value: toBytes(value), context: context as string | null };
    },
  },
  map: { update: mapUpdate, remove: mapRemoval },
};

/** The known fields of each kind of step, by the field that holds its key. */
export const typedStepNames: Readonly<Record<string, ReadonlySet<string>>> = {
  read: new Set(['read', 'type']),
  ...Object.fromEntries(
    Object.entries(updates).map(([verb, actions]) => [
      verb,
      new Set([verb, ...Object.keys(actions), ...(verb === 'multi' ? ['context'] : []), 'expiresInMs', 'expiresAtMs']),
    ]),
  ),
};

/** `verb` is the field that holds the key. An error names that key, because a transaction has many steps. */
export function toTypedOperation(step: TypedTxnStep, verb: string): TxnOperation {
  const fields: Fields = { ...step };
  const key = checkKey(fields[verb] as string);
  try {
    if (verb === 'read') return { kind: 'read', key, type: checkType(fields['type']) };
    const expiry = expiryOf(step as ExpiryOptions);
    return { kind: 'update', key, change: changeOf(fields, verb), ...(expiry && { expiry }) };
  } catch (error) {
    const place = `the step { ${verb}: ${JSON.stringify(key)} }`;
    if (error instanceof SkerryError) throw new SkerryError({ code: error.code, detail: `${place}: ${error.detail}` });
    throw error instanceof TypeError ? new TypeError(`${place}: ${error.message}`, { cause: error }) : error;
  }
}

function checkType(type: unknown): ValueType {
  if (typeof type === 'string' && Object.hasOwn(valueTypes, type)) return type as ValueType;
  throw wrongKind('type', `one of ${Object.keys(valueTypes).join(', ')}`, type);
}

function changeOf(step: Fields, verb: string): ValueChange {
  const actions = Object.entries(updates[verb] ?? {});
  const [first, second] = actions.filter(([action]) => step[action] !== undefined);
  if (first === undefined) {
    const names = actions.map(([action]) => `"${action}"`).join(' or ');
    throw new TypeError(`it needs ${names}; to read the key, use { read: key, type }`);
  }
  const [action, toChange] = first;
  if (second !== undefined) throw new TypeError(`it has both "${action}" and "${second[0]}"; use a step for each`);
  return toChange(step[action] as never, step);
}

/** Converts a view to the value that the type's handle returns. If that would not be text, `view` holds it for `notText()`. */
export function typedValueOf(
  key: string,
  view: ValueView,
  region: string | null,
): Partial<Pick<TxnResult, 'value' | 'view'>> {
  const shown = toView(view, 'text', key);
  if (notText(shown) !== null) return { view: shown };
  switch (shown.type) {
    case 'map':
      return { value: shown.map };
    case 'boundedCounter': {
      const { total, regions } = shown;
      return { value: { here: regions.find((share) => share.region === region)?.left ?? 0n, total, regions } };
    }
    case 'register':
      return { value: shown.value };
    case 'counter':
      return { value: shown.total };
    case 'set':
      return { value: shown.elements };
    case 'flag':
      return { value: shown.enabled };
    case 'multiRegister':
      return { value: { values: shown.values, context: shown.context } };
    case 'document':
      return { value: shown };
  }
}
