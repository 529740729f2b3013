import { Backoff } from '@skerry/base';
import type { NatsLinkTiming } from './limits.ts';

export function retryBackoff({ retryMsMin, retryMsMax }: NatsLinkTiming): Backoff {
  return new Backoff({ minMs: retryMsMin, maxMs: retryMsMax }, { uint32: () => Math.floor(Math.random() * 2 ** 32) });
}

/** A pause that can be cut short. */
export class Pause {
  #wake: (() => void) | null = null;

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.#wake?.(), ms);
      this.#wake = () => {
        clearTimeout(timer);
        this.#wake = null;
        resolve();
      };
    });
  }

  /** Ends the current wait, if any. */
  end(): void {
    this.#wake?.();
  }
}
