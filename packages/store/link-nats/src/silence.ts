export interface SilenceOptions {
  /** It is read at every step, because it follows the round trip. */
  readonly limitMs: () => number;
  /** A count of the received bytes. The silence starts again whenever it changes. */
  readonly received?: () => number;
  /** Called at most once. */
  readonly onSilence: () => void;
}

const stepMsMax = 250;

/**
 * Waits until this process has listened for `limitMs` without receiving anything, and returns a function that cancels
 * the wait.
 *
 * A plain timeout would blame the peer for a pause or a busy event loop of this process, because Node runs overdue
 * timers before it reads the sockets. So the wait runs in short steps, a late step counts the same as one on time, and
 * the sockets are read after each.
 */
export function watchSilence({ limitMs, received = () => 0, onSilence }: SilenceOptions): () => void {
  const stepsMax = (): number => Math.ceil(limitMs() / stepMsMax);
  let lastReceived = received();
  let silentSteps = 0;
  let immediate: NodeJS.Immediate | undefined;
  const nextStep = (): NodeJS.Timeout => setTimeout(() => (immediate = setImmediate(check)), limitMs() / stepsMax());
  let timer = nextStep();

  function check(): void {
    silentSteps = received() === lastReceived ? silentSteps + 1 : 0;
    lastReceived = received();
    if (silentSteps < stepsMax()) timer = nextStep();
    else onSilence();
  }

  return () => {
    clearTimeout(timer);
    clearImmediate(immediate);
  };
}
