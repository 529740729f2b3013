import type { OpenRollout, RolloutStatus } from '@skerry/delivery';
import { useEffect, useState } from 'preact/hooks';
import { followStatus, type RolloutSource } from '../../io/rollouts.ts';

export interface LiveStatus {
  /** Null until the first status arrives. It stays during an error. */
  readonly status: RolloutStatus | null;
  /** The last open rollout that this page saw. Its candidate is deleted from the store when it ends. */
  readonly lastOpen: OpenRollout | null;
  /** Why the status is not updated; null while it is. */
  readonly error: unknown;
}

const againMs = 2_000;

/** Follows the status of a prefix, and starts again when the stream ends or fails. */
export function useLiveStatus(source: RolloutSource, prefix: string): LiveStatus {
  const [live, setLive] = useState<LiveStatus>({ status: null, lastOpen: null, error: null });
  useEffect(() => {
    const stop = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const follow = async (): Promise<void> => {
      try {
        for await (const status of followStatus(source, prefix, stop.signal))
          setLive(({ lastOpen }) => ({ status, lastOpen: status.open ?? lastOpen, error: null }));
      } catch (error) {
        if (!stop.signal.aborted) setLive((known) => ({ ...known, error }));
      }
      if (!stop.signal.aborted) timer = setTimeout(() => void follow(), againMs);
    };
    void follow();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [prefix]);
  return live;
}
