import type * as Automerge from '@automerge/automerge';
import { isWellFormed } from '@skerry/base';
import {
  documentDepthMax,
  documentPathText,
  loneSurrogateMessage,
  refuse,
  type DocumentPath,
  type TextEdits,
} from './content.ts';
import type { DocumentHandle } from './containers.ts';
import { guardDraft, removeGuards } from './draft.ts';

export type Draft = Record<string, unknown>;
export type Edit = (draft: Draft, text: TextEdits) => void;

/** Runs `edit` on a guarded draft, and returns the successor of `doc`. If it throws, `doc` may keep part of the edit. */
export function runEdit(automerge: typeof Automerge, doc: Automerge.Doc<Draft>, edit: Edit): Automerge.Doc<Draft> {
  const handle = automerge.getBackend(doc);
  let hasIncremented = false;
  // Without `time`, Automerge would read the wall clock for a field that Skerry never uses.
  const after = automerge.change(doc, { time: 0 }, (draft) => {
    const flush = guardDraft(automerge, handle, draft);
    const increment = handle.increment.bind(handle);
    handle.increment = (...args) => {
      hasIncremented = true;
      increment(...args);
    };
    try {
      catchStackOverflow(() => {
        edit(draft, textEdits(handle, draft));
        flush();
      });
    } finally {
      removeGuards(handle);
    }
  });
  if (hasIncremented) return readAgain(handle);
  // `guardDraft` may have applied changes directly to the handle, even if the draft itself changed nothing.
  return after === doc ? automerge.applyChanges(doc, [])[0] : after;
}

/**
 * Builds a document's JavaScript objects from scratch. Automerge otherwise patches them, which is faster, but can pick the
 * wrong value of a conflict when it merges concurrent changes or increments a counter.
 */
export function readAgain(handle: DocumentHandle): Automerge.Doc<Draft> {
  return handle.materialize('/', undefined, { handle }) as Automerge.Doc<Draft>;
}

/** Setting this property makes a draft forget the values that it has read. */
const clearCache = Symbol.for('_am_clearCache');

/** Automerge's own functions join a path with slashes, and so cannot reach a name that contains one. */
function textEdits(handle: DocumentHandle, draft: object): TextEdits {
  const checkText = (path: DocumentPath, text: string): void => {
    if (!isWellFormed(text)) refuse(path, `the text ${loneSurrogateMessage}`);
  };
  const begin = (path: DocumentPath, text: string): string => {
    checkText(path, text);
    Reflect.set(draft, clearCache, true);
    return textIdAt(handle, path);
  };
  return {
    splice: (path, at, deleteCount, insert) => {
      const id = begin(path, insert);
      // Reject a boundary inside a surrogate pair. Automerge would move it, and delete or keep the wrong character.
      // Reading the whole string takes long, so that is done only if the character at the boundary is such a pair.
      for (const edge of [at, at + deleteCount]) {
        const character = handle.get(id, Math.max(0, edge));
        if (typeof character === 'string' && character.length > 1) checkText(path, handle.text(id).slice(0, edge));
      }
      handle.splice(id, at, deleteCount, insert);
    },
    update: (path, text) => handle.updateText(begin(path, text), text),
  };
}

function textIdAt(handle: DocumentHandle, path: DocumentPath): string {
  let [type, id]: readonly unknown[] = ['map', '_root'];
  for (const step of path) {
    const name = type === 'map' ? String(step) : Number(step);
    [type, id] = (type === 'map' || type === 'list' ? handle.getWithType(id as string, name) : null) ?? [];
  }
  if (type !== 'text') throw new RangeError(`${documentPathText(path)}: there is no string to edit; assign one first`);
  return id as string;
}

/** Turns a stack overflow into a `TypeError`. Automerge recurses into a value before its depth can be checked here. */
function catchStackOverflow(edit: () => void): void {
  try {
    edit();
  } catch (error) {
    if (!(error instanceof RangeError) || !/call stack/.test(error.message)) throw error;
    const why = `the edit overflowed the stack: a document can be at most ${documentDepthMax} levels deep`;
    throw new TypeError(why, { cause: error });
  }
}
