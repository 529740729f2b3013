import { editsMissingDocument, type UpdateRequest, type Value } from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import type { StateHeader } from '../header.ts';
import type { Rejection } from '../result.ts';

type Versioned = Pick<StateHeader, 'clusterVersion'>;

/** Refuses Automerge changes whose document is gone. They would be acknowledged, but no read would ever show them (I12). */
export function refusalOfEdit(
  { clusterVersion }: Versioned,
  changes: Uint8Array,
  { value, timeMs }: { readonly value: Value | null; readonly timeMs: number },
): Rejection | null {
  const isBefore08 = !hasRule(clusterVersion, 'readsLongChangeHeaders');
  if (
    !hasRule(clusterVersion, 'checksDocumentOrigins') ||
    !editsMissingDocument(value, changes, { timeMs, isBefore08 })
  )
    return null;
  const detail =
    'the change was built on a document that has since expired or been deleted, or that has not reached this node; repeat the edit to start from the current state';
  return { kind: 'rejected', code: 'NOT_FOUND', detail };
}

/** Tells a compaction which rules the cluster version has for it. Returns other requests unchanged. */
export function withCompactionRules({ clusterVersion }: Versioned, request: UpdateRequest): UpdateRequest {
  if (request.type !== 'document' || request.action !== 'compact') return request;
  return { ...request, isAtLeast07: hasRule(clusterVersion, 'checksDocumentOrigins') };
}
