import type { Answer, ChangesOperation } from '@skerry/protocol';
import type { RequestHandle } from '@skerry/replica';
import { unauthenticated } from './guard.ts';
import { allowedPartOf } from './intervals.ts';
import type { Rights } from '../callers/rights.ts';
import type { Caller } from '../callers/table.ts';

interface TrackedWatch {
  /** The operation as the caller sent it. */
  readonly operation: ChangesOperation;
  readonly caller: Caller;
  /** The prefixes that the core was given, as text. */
  readonly within: string;
  /** The most recent rights that were found to allow the watch. */
  rights: Rights | null;
}

/** Ends a `changes` watch when its caller loses a right to it. A filtered one also ends when it would show other keys than before. */
export class OpenChanges {
  readonly #byHandle: Map<RequestHandle, TrackedWatch> = new Map();

  add(
    handle: RequestHandle,
    caller: Caller,
    { asked, allowed }: { readonly asked: ChangesOperation; readonly allowed: ChangesOperation },
  ): void {
    this.#byHandle.set(handle, { operation: asked, caller, within: withinOf(allowed), rights: caller.rights() });
  }

  remove(handle: RequestHandle): void {
    this.#byHandle.delete(handle);
  }

  handles(): RequestHandle[] {
    return [...this.#byHandle.keys()];
  }

  /** The error that ends the watch, or null if it may continue. */
  refusalOf(handle: RequestHandle): Answer | null {
    const tracked = this.#byHandle.get(handle);
    if (tracked === undefined) return null;
    const { operation, caller, within } = tracked;
    const rights = caller.rights();
    if (rights === null) return unauthenticated(caller);
    if (rights === tracked.rights) return null;
    const allowed = allowedPartOf(operation, rights);
    if (typeof allowed !== 'string' && withinOf(allowed) === within) {
      tracked.rights = rights;
      return null;
    }
    const why =
      typeof allowed === 'string' ? allowed : 'the access rules for the watched keys changed; watch them again';
    return { kind: 'error', code: 'FORBIDDEN', detail: `${caller.name}: ${why}` };
  }
}

function withinOf({ within }: ChangesOperation): string {
  return JSON.stringify(within ?? null);
}
