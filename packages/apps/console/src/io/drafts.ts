/*
 * The text that the user has typed and not saved. It is kept outside the views, and in the tab's session storage, so
 * that it survives navigation, an outage, a reload and a new sign-in.
 */
import { useLayoutEffect, useState } from 'preact/hooks';
import { Store } from './store.ts';

/** The form that a draft belongs to. */
export interface DraftPlace {
  /** The key that the form changes, or null for the form that creates one. */
  readonly key: string | null;
  /** Distinguishes the forms of one key. */
  readonly form: string;
}

interface Typed {
  /** The input, as the page shows it when its form is gone. */
  readonly text: string;
}

export interface HeldDraft extends DraftPlace {
  readonly draft: Typed;
}

const storageKey = 'skerry-drafts';

/** By {@link idOf}. */
export const drafts: Store<Readonly<Record<string, HeldDraft>>> = new Store(load());
/** The IDs of the forms on the current page. */
export const shownForms: Store<readonly string[]> = new Store<readonly string[]>([]);

/** False if the session storage lacks a draft, because it is full. */
let isStored = true;
let isReturning = false;

drafts.listen(() => {
  try {
    sessionStorage.setItem(storageKey, JSON.stringify(drafts.value, encodeBytes));
    isStored = true;
  } catch {
    isStored = false;
  }
});

// Closing the tab drops its session storage.
addEventListener('beforeunload', (event) => {
  if (Object.keys(drafts.value).length > 0 && !(isReturning && isStored)) event.preventDefault();
  isReturning = false;
});

/** Lets the page unload once without a question, for a sign-in that returns to this tab. */
export function expectReturn(): void {
  isReturning = true;
}

/** Returns the form's draft, or null, and a function that replaces it. */
export function useDraft<T extends Typed>(place: DraftPlace): readonly [T | null, (draft: T | null) => void] {
  const id = idOf(place);
  const [, redraw] = useState({});
  // Unlike `useStore`, this listens before the first paint, because the next keystroke builds on the rendered draft.
  useLayoutEffect(() => {
    const stop = drafts.listen(() => redraw({}));
    shownForms.set([...shownForms.value, id]);
    return () => {
      stop();
      shownForms.set(shownForms.value.filter((each) => each !== id));
    };
  }, [id]);
  return [(drafts.value[id]?.draft as T | undefined) ?? null, (draft) => setDraft(place, draft)];
}

export function setDraft({ key, form }: DraftPlace, draft: Typed | null): void {
  const id = idOf({ key, form });
  const { [id]: _, ...others } = drafts.value;
  drafts.set(draft === null ? others : { ...others, [id]: { key, form, draft } });
}

/** Replaces a draft after its write has ended, unless the user has typed on in the meantime. */
export function settleDraft<T extends Typed>(place: DraftPlace, sent: T | null, next: T | null): void {
  if (drafts.value[idOf(place)]?.draft === sent) setDraft(place, next);
}

function idOf({ key, form }: DraftPlace): string {
  return `${form} ${key ?? ''}`;
}

function load(): Readonly<Record<string, HeldDraft>> {
  return JSON.parse(sessionStorage.getItem(storageKey) ?? '{}', decodeBytes) as Record<string, HeldDraft>;
}

function encodeBytes(_: string, value: unknown): unknown {
  return value instanceof Uint8Array ? { bytes: Array.from(value) } : value;
}

function decodeBytes(_: string, value: unknown): unknown {
  const { bytes } = (value ?? {}) as { readonly bytes?: unknown };
  return Array.isArray(bytes) ? Uint8Array.from(bytes as number[]) : value;
}
