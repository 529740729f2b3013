/* The guards that keep an action from running twice. */
import { useRef, useState } from 'preact/hooks';

export interface Action {
  readonly isRunning: boolean;
  /** Why the last run failed, or null. */
  readonly error: unknown;
  /** Does nothing while an earlier run is in progress. */
  readonly run: (steps: () => Promise<unknown>) => void;
}

export function useAction(): Action {
  const [state, setState] = useState<Omit<Action, 'run'>>({ isRunning: false, error: null });
  // The state changes only with the next render, which a second event can precede.
  const isRunning = useRef(false);
  const run = async (steps: () => Promise<unknown>): Promise<void> => {
    if (isRunning.current) return;
    isRunning.current = true;
    setState({ isRunning: true, error: null });
    let error: unknown = null;
    try {
      await steps();
    } catch (thrown) {
      error = thrown;
    }
    isRunning.current = false;
    setState({ isRunning: false, error });
  };
  return { ...state, run: (steps) => void run(steps) };
}

/**
 * Ignores the second click of a double click on a button, and the repetitions of a held Enter. A write often ends
 * before they arrive, and they can also hit the confirmation that has replaced the button.
 */
export function ignoreRepeatedInput(): void {
  const ignore = (event: Event, selector: string): void => {
    if (!(event.target instanceof Element) || event.target.closest(selector) === null) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener('click', (event) => event.detail > 1 && ignore(event, 'button'), true);
  addEventListener('keydown', (event) => event.repeat && event.key === 'Enter' && ignore(event, 'button, input'), true);
}
