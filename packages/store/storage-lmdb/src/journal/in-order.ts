import { setImmediate as nextTurn } from 'node:timers/promises';

/** The number of strings to sort per event-loop iteration, which takes well under a millisecond. */
const pieceLength = 1_024;

/**
 * Sorts strings by UTF-16 code unit, and keeps duplicates. Sorting tens of thousands at once would block the event loop
 * for tens of milliseconds, so each iteration sorts one chunk, and the iterator merges the chunks lazily.
 */
export async function inOrder(texts: Iterable<string>): Promise<Iterator<string, void, undefined>> {
  const pieces: string[][] = [];
  let piece: string[] = [];
  for (const text of texts) {
    piece.push(text);
    if (piece.length < pieceLength) continue;
    pieces.push(piece.sort());
    piece = [];
    await nextTurn();
  }
  pieces.push(piece.sort());
  return merged(pieces);
}

function* merged(pieces: readonly (readonly string[])[]): Generator<string, void, undefined> {
  const rest = pieces.filter(({ length }) => length > 0).map((texts) => ({ texts, at: 0, head: texts[0] as string }));
  while (rest.length > 0) {
    let first = 0;
    for (let i = 1; i < rest.length; i++)
      if ((rest[i] as { head: string }).head < (rest[first] as { head: string }).head) first = i;
    const from = rest[first] as (typeof rest)[number];
    yield from.head;
    const next = from.texts[++from.at];
    if (next === undefined) rest.splice(first, 1);
    else from.head = next;
  }
}
