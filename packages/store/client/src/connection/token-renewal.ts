import { jwtExpiryMs } from '@skerry/base';
import type { Host } from '../host.ts';

/** The token with which a socket was opened, and the source of later ones. */
export interface SocketToken {
  readonly token: string;
  readonly next: () => Promise<string>;
}

export interface RenewalLink {
  readonly setTimer: Host['setTimer'];
  /** The time by the node's clock, which decides when a token expires. */
  readonly nodeUnixMs: () => number;
  readonly send: (token: string) => void;
}

/** The minimum interval between calls to the token source. */
const delayMsMin = 200;

/**
 * Replaces a connection's JWT before it expires. It asks the source whenever half of the remaining time has passed, so a source that
 * fails or keeps its token until late gets several chances. If none comes, the node closes the connection, and the client reconnects.
 */
export class TokenRenewal {
  readonly #next: SocketToken['next'];
  readonly #link: RenewalLink;
  #expiryMs: number;
  #cancel: (() => void) | null = null;
  #isStopped = false;

  constructor({ token, next }: SocketToken, link: RenewalLink) {
    this.#next = next;
    this.#link = link;
    this.#expiryMs = jwtExpiryMs(token) ?? 0;
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #schedule(): void {
    const delayMs = (this.#expiryMs - this.#link.nodeUnixMs()) / 2;
    if (delayMs >= delayMsMin / 2)
      this.#cancel = this.#link.setTimer(Math.max(delayMs, delayMsMin), () => void this.#renew());
  }

  async #renew(): Promise<void> {
    // The next attempt does not wait for this one, which may hang.
    this.#schedule();
    // Ignore a failure here. If the source still fails when the client reconnects, the error is reported then.
    const token = await this.#next().catch(() => '');
    const expiryMs = jwtExpiryMs(token) ?? 0;
    if (this.#isStopped || expiryMs <= this.#expiryMs) return;
    this.#expiryMs = expiryMs;
    this.#link.send(token);
    this.#cancel?.();
    this.#schedule();
  }
}
