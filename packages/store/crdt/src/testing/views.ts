import type { CausalContext } from '../context.ts';
import { counterSum } from '../types/counter/counter.ts';
import { multiRegisterView, type Sibling } from '../types/multi-register.ts';
import { crdtOf, type PartView, type ValueType } from '../types/registry.ts';
import { setHasElement } from '../types/set/set.ts';
import type { Value } from '../value.ts';
import { visibleAs } from '../views.ts';

/* Each function returns null if the key is missing, deleted or visible as another type. */

/** The concurrent values in timestamp order, and the context that a write must pass to replace them. */
export function multiRegisterValues(
  value: Value | null,
): { siblings: readonly Sibling[]; context: CausalContext } | null {
  const part = visibleAs(value, 'multiRegister');
  return part === null ? null : multiRegisterView(part);
}

export function counterTotal(value: Value | null): bigint | null {
  const part = visibleAs(value, 'counter');
  return part === null ? null : counterSum(part);
}

/** The elements in byte order. */
export function setValues(value: Value | null): readonly Uint8Array[] | null {
  return viewAs(value, 'set')?.elements ?? null;
}

export function setHas(value: Value | null, element: Uint8Array): boolean | null {
  const part = visibleAs(value, 'set');
  return part === null ? null : setHasElement(part, element);
}

/** The value of the boolean CRDT type `flag`. */
export function flagValue(value: Value | null): boolean | null {
  return viewAs(value, 'flag')?.enabled ?? null;
}

function viewAs<T extends ValueType>(value: Value | null, type: T): Extract<PartView, { type: T }> | null {
  const part = visibleAs(value, type);
  return part === null ? null : (crdtOf(part).view(part) as Extract<PartView, { type: T }>);
}
