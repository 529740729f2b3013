import type * as Automerge from '@automerge/automerge';
import { isWellFormed } from '@skerry/base';
import {
  documentDepthMax,
  loneSurrogateMessage,
  refuse,
  type DocumentPath,
  type TextEdits,
} from './document-content.ts';
import type { DocumentHandle } from './document-containers.ts';
import { guardDraft, removeGuards } from './document-draft.ts';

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
        edit(draft, textEdits(automerge, draft));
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

function textEdits(automerge: typeof Automerge, draft: Automerge.Doc<Draft>): TextEdits {
  const checkText = (path: DocumentPath, text: string): void => {
    if (!isWellFormed(text)) refuse(path, `the text ${loneSurrogateMessage}`);
  };
  return {
    splice: (path, at, deleteCount, insert) => {
      checkText(path, insert);
      // Reject a boundary inside a surrogate pair. Automerge would move it, and delete or keep the wrong character.
      const current = path.reduce<unknown>((here, step) => (here as Draft | undefined)?.[step], draft);
      if (typeof current === 'string')
        for (const edge of [at, at + deleteCount]) checkText(path, current.slice(0, edge));
      automerge.splice(draft, [...path], at, deleteCount, insert);
    },
    update: (path, text) => {
      checkText(path, text);
      automerge.updateText(draft, [...path], text);
    },
  };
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
