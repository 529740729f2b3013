import { compareText } from '@skerry/base';
import type { UpdateRequest } from '@skerry/crdt';

type RequestOf<Type extends UpdateRequest['type']> = Extract<UpdateRequest, { readonly type: Type }>;

/** Joins the pieces into which a client has divided the changes of a document or a map, so that each is one write again. */
export function joinedRequests(requests: readonly UpdateRequest[]): readonly UpdateRequest[] {
  const runs: UpdateRequest[][] = [];
  for (const request of requests) {
    const run = runs.at(-1);
    if (run !== undefined && continues(run[0] as UpdateRequest, request)) run.push(request);
    else runs.push([request]);
  }
  return runs.map((run) => {
    const first = run[0] as UpdateRequest;
    if (run.length === 1) return first;
    return first.type === 'map' ? joinedMap(run as RequestOf<'map'>[]) : joinedDocument(run as RequestOf<'document'>[]);
  });
}

function continues(first: UpdateRequest, next: UpdateRequest): boolean {
  return (next.type === 'document' || next.type === 'map') && first.type === next.type && first.action === next.action;
}

function joinedDocument(pieces: readonly RequestOf<'document'>[]): UpdateRequest {
  const bytes = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.bytes.length, 0));
  let at = 0;
  for (const piece of pieces) {
    bytes.set(piece.bytes, at);
    at += piece.bytes.length;
  }
  const operations = pieces.reduce((sum, piece) => Math.min(sum + piece.operations, Number.MAX_SAFE_INTEGER), 0);
  return { ...(pieces[0] as RequestOf<'document'>), bytes, operations };
}

function joinedMap(pieces: readonly RequestOf<'map'>[]): UpdateRequest {
  const names = pieces.flatMap((piece) => (piece.action === 'remove' ? piece.names : []));
  if (pieces[0]?.action === 'remove')
    return { type: 'map', action: 'remove', names: [...new Set(names)].sort(compareText) };
  const fields = new Map(pieces.flatMap((piece) => (piece.action === 'update' ? piece.fields : [])));
  return { type: 'map', action: 'update', fields: [...fields].sort(([a], [b]) => compareText(a, b)) };
}
