import type { AccessTable } from '../table.ts';
import { JwtCaller } from './jwt-caller.ts';
import { parseJwt, type Refusal } from './jwt.ts';

export interface JwtCallersHost {
  readonly table: AccessTable;
  readonly nowMs: () => number;
  readonly warn: (fields: object, message: string) => void;
}

/** The total length of the accepted tokens that are kept in memory. A miss costs one verification. */
const cacheLengthMax = 4 * 1_024 * 1_024;
/** Anybody can cause refusals, so each reason has a limit of distinct log lines per minute. */
const linesPerReasonMax = 20;
const logWindowMs = 60_000;

/**
 * Creates the callers for JWTs, and reports rejections. An HTTP client sends its token with each request, so accepted
 * tokens are cached.
 */
export class JwtCallers {
  readonly #host: JwtCallersHost;
  /** Oldest first. */
  readonly #accepted = new Map<string, JwtCaller>();
  #cacheLength = 0;
  /** The details that were logged in this window, by reason. */
  readonly #logged = new Map<string, Set<string>>();
  #loggedSinceMs = 0;
  /** The number of rejected tokens, by reason. */
  readonly refusals: Map<string, number> = new Map();

  constructor(host: JwtCallersHost) {
    this.#host = host;
  }

  callerOf(text: string): JwtCaller {
    const cached = this.#accepted.get(text);
    if (cached !== undefined) return cached;
    const { table, nowMs } = this.#host;
    const onVerified = (refusal: Refusal | null): void =>
      refusal === null ? this.#addToCache(text, caller) : this.#report(refusal);
    const caller: JwtCaller = new JwtCaller(parseJwt(text), { table, nowMs, onVerified });
    return caller;
  }

  #addToCache(text: string, caller: JwtCaller): void {
    if (!this.#accepted.has(text)) this.#cacheLength += text.length;
    this.#accepted.set(text, caller);
    for (const oldest of this.#accepted.keys()) {
      if (this.#cacheLength <= cacheLengthMax) return;
      this.#accepted.delete(oldest);
      this.#cacheLength -= oldest.length;
    }
  }

  #report({ reason, detail }: Refusal): void {
    this.refusals.set(reason, (this.refusals.get(reason) ?? 0) + 1);
    const nowMs = this.#host.nowMs();
    if (Math.abs(nowMs - this.#loggedSinceMs) >= logWindowMs) {
      this.#logged.clear();
      this.#loggedSinceMs = nowMs;
    }
    const logged = this.#logged.get(reason) ?? new Set();
    if (logged.has(detail) || logged.size >= linesPerReasonMax) return;
    this.#logged.set(reason, logged.add(detail));
    this.#host.warn({ reason }, `refused a JWT: ${detail}`);
  }
}
