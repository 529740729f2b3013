import { useEffect, useRef, useState } from 'preact/hooks';

export type Asked<T> =
  | { readonly state: 'waiting' }
  | { readonly state: 'here'; readonly value: T }
  /** `last` is the value of the last load that succeeded. */
  | { readonly state: 'failed'; readonly why: string; readonly last?: T | undefined };

/** The newest value that is known. A view that holds input or a confirmation renders this, so that a failed reload does not remove them. */
export function latestOf<T>(asked: Asked<T>): T | undefined {
  if (asked.state === 'waiting') return undefined;
  return asked.state === 'here' ? asked.value : asked.last;
}

interface AskedOptions {
  readonly everyMs?: number | null;
  readonly again?: number | string;
  /** A periodic reload is skipped while this returns true. */
  readonly isPaused?: () => boolean;
}

/**
 * Loads a value, and reloads it when `about` or `again` changes, and every `everyMs`. The previous value stays during a reload,
 * unless `about` has changed. The response to an outdated request is dropped.
 */
export function useAsked<T>(
  ask: () => Promise<T>,
  about: readonly unknown[],
  { everyMs = null, again = 0, isPaused }: AskedOptions = {},
): Asked<T> {
  const [asked, setAsked] = useState<Asked<T>>({ state: 'waiting' });
  const latest = useRef({ ask, isPaused });
  latest.current = { ask, isPaused };
  useEffect(() => setAsked({ state: 'waiting' }), about);
  useEffect(() => {
    let isOver = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const round = async (isPeriodic: boolean): Promise<void> => {
      try {
        const isSkipped = document.hidden || (isPeriodic && latest.current.isPaused?.() === true);
        const value = isSkipped ? null : { value: await latest.current.ask() };
        if (!isOver && value !== null) setAsked({ state: 'here', ...value });
      } catch (error) {
        if (!isOver) setAsked((known) => ({ state: 'failed', why: whyOf(error), last: latestOf(known) }));
      }
      if (!isOver && everyMs !== null) timer = setTimeout(() => void round(true), everyMs);
    };
    void round(false);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [...about, again]);
  return asked;
}

/** The message to show for an error. */
export function whyOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
