import type { Value } from '@skerry/crdt';
import { viewOf } from '../state/values/view.ts';

export function counterTotal(value: Value | null): bigint | null {
  const view = viewOf(value);
  return view?.type === 'counter' ? BigInt(view.total) : null;
}

export function setValues(value: Value | null): readonly Uint8Array[] | null {
  const view = viewOf(value);
  return view?.type === 'set' ? view.elements : null;
}
