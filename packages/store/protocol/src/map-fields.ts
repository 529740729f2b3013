/* Converts responses for a client that has not announced the feature `maps`, and could not decode one. */
import { mapList, type Answer, type ConflictEntry, type ValueView } from '@skerry/api';

/** Returns the response as a client of 0.6 or earlier can read it: each map is a register that holds its JSON. */
export function withMapsAsRegisters<A extends Answer>(answer: A): A {
  switch (answer.kind) {
    case 'key':
      return showsMap(answer) ? (asRegister(answer) as A) : answer;
    case 'list':
      return answer.entries.some(showsMap) ? { ...answer, entries: asRegisters(answer.entries) } : answer;
    case 'watch':
      return answer.events.some(showsMap) ? { ...answer, events: asRegisters(answer.events) } : answer;
    case 'conflicts':
      return { ...answer, entries: answer.entries.map(conflictOfRegisters) };
    default:
      return answer;
  }
}

interface Item {
  readonly value: Uint8Array | null;
  readonly view?: ValueView;
}

function showsMap({ view }: Item): boolean {
  return view?.type === 'map';
}

/** The copy of a shared list is shared too, so it is encoded once for all older clients. */
function asRegisters(items: readonly Item[]): readonly Item[] {
  return mapList(items, 'maps as registers', asRegister);
}

function asRegister(item: Item): Item {
  const { view, ...rest } = item;
  return view?.type === 'map' ? { ...rest, value: view.fields } : item;
}

function conflictOfRegisters({ field: _, loser, winner, ...entry }: ConflictEntry): ConflictEntry {
  const known = (view: ValueView | null): ValueView | null =>
    view?.type === 'map' ? { type: 'register', value: view.fields } : view;
  return { ...entry, loser: known(loser), winner: known(winner) };
}
