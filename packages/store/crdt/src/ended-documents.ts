/* Recognizes changes that were built on a document which has since been deleted or has expired (I12). */
import { isExpired } from './expiry/rules.ts';
import type { JoinSide } from './join.ts';
import type { Operation } from './operation.ts';
import { isOfCollectedDocument, lacksBase } from './types/document.ts';
import { partOf, valueType, type Value } from './value.ts';

/**
 * True if the key's document lacks the changes that `changes` depend on. Once a tombstone is collected, a deleted
 * document cannot be told from one that has not arrived yet, so both count.
 */
export function editsMissingDocument(state: Value | null, changes: Uint8Array, timeMs: number): boolean {
  const visible = state === null || isExpired(state, timeMs) ? null : state;
  return (valueType(visible) ?? 'document') === 'document' && lacksBase(partOf(visible, 'document'), changes);
}

/** True if a pending or remote write would join a document that was recreated after its own was deleted and collected. */
export function editsCollectedDocument({ body }: Operation, { value, seen }: Omit<JoinSide, 'collected'>): boolean {
  if (body.type !== 'document') return false;
  return isOfCollectedDocument(body.chunk, { state: partOf(value, 'document'), applied: seen });
}
