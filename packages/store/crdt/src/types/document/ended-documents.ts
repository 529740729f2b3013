/* Recognizes changes that were built on a document which has since been deleted or has expired (I12). */
import type { HeaderRules } from './frames.ts';
import { isExpired } from '../../expiry/rules.ts';
import type { JoinSide } from '../../join.ts';
import type { Operation } from '../../operation.ts';
import type { Loss } from '../../type-description.ts';
import { isOfCollectedDocument, lacksBase, withoutCollectedDocument, type DocumentState } from './document.ts';
import { partOf, valueType, type Discarded, type Value } from '../../value.ts';

type Side = Omit<JoinSide, 'collected'> & HeaderRules;

/**
 * True if the key's document lacks the changes that `changes` depend on. Once a tombstone is collected, a deleted
 * document cannot be told from one that has not arrived yet, so both count.
 */
export function editsMissingDocument(
  state: Value | null,
  changes: Uint8Array,
  { timeMs, ...rules }: { readonly timeMs: number } & HeaderRules,
): boolean {
  const visible = state === null || isExpired(state, timeMs) ? null : state;
  return (valueType(visible) ?? 'document') === 'document' && lacksBase(partOf(visible, 'document'), changes, rules);
}

/** True if a pending or remote write would join a document that was recreated after its own was deleted and collected. */
export function editsCollectedDocument({ body }: Operation, { value, seen, ...rules }: Side): boolean {
  if (body.type !== 'document') return false;
  return isOfCollectedDocument(body.chunk, { ...rules, state: partOf(value, 'document'), applied: seen });
}

/** Before a join, moves the changes to `discarded` that {@link editsCollectedDocument} would refuse on the other side. */
export function withoutCollectedEdits(
  value: Value | null,
  { value: other, seen, ...rules }: Side,
  discarded: Discarded[],
): Value | null {
  const part = partOf(value, 'document');
  if (value === null || part === null) return value;
  const losses: Loss<DocumentState>[] = [];
  const kept = withoutCollectedDocument(part, { ...rules, state: partOf(other, 'document'), applied: seen }, losses);
  for (const loss of losses) discarded.push(loss);
  return kept === part ? value : { parts: value.parts.map((one) => (one === part ? kept : one)) };
}
