import type { DocumentHandle } from './containers.ts';
import { dateOf, type DocumentPath } from './content.ts';
import { isSameContent } from './save.ts';

/** A field or list item that several writers assigned concurrently. */
export interface DocumentConflict {
  /** The property names and list indexes that lead to it. */
  readonly path: DocumentPath;
  /** The value that reads show. */
  readonly value: unknown;
  /** The other values. They remain until the field is assigned again or deleted. */
  readonly lost: readonly unknown[];
}

/** Finds the conflicts in the visible content of a document. A loser that equals the winner has lost nothing. */
export function conflictsOf(handle: DocumentHandle): DocumentConflict[] {
  const conflicts: DocumentConflict[] = [];
  const visit = (object: string, type: 'map' | 'list', path: DocumentPath): void => {
    const steps = type === 'map' ? handle.keys(object) : Array.from({ length: handle.length(object) }, (_, at) => at);
    for (const step of steps) {
      // Automerge lists the winner last.
      const all = handle.getAll(object, step);
      if (all.length > 1) {
        const values = all.map((one) => contentOf(handle, one));
        const value = values.pop();
        const lost = values.filter((one) => !isSameContent(one, value));
        if (lost.length > 0) conflicts.push({ path: [...path, step], value, lost });
      }
      const winner = all.at(-1);
      if (winner?.[0] === 'map' || winner?.[0] === 'list') visit(winner[1], winner[0], [...path, step]);
    }
  };
  visit('_root', 'map', []);
  return conflicts;
}

function contentOf(handle: DocumentHandle, [type, value]: ReturnType<DocumentHandle['getAll']>[number]): unknown {
  if (type === 'map' || type === 'list') return handle.materialize(value);
  if (type === 'text') return handle.text(value);
  return type === 'timestamp' ? dateOf(Number(value)) : value;
}
