import type { PermissionViolationError } from '@nats-io/transport-node';
import type { LinkContext } from './context.ts';

const loggedMax = 32;

/** Remembers why the link does not work fully, and logs each cause once per outage. */
export class LinkError {
  readonly #context: LinkContext;
  readonly #loggedFailures = new Set<string>();
  readonly #loggedDenials = new Set<string>();
  #connectFailure: string | null = null;
  #denial: { readonly message: string; readonly atMs: number } | null = null;

  constructor(context: LinkContext) {
    this.#context = context;
  }

  /** Null if there is no error. */
  get current(): string | null {
    return this.#connectFailure ?? this.#currentDenial();
  }

  connected(): void {
    this.#connectFailure = null;
    this.#loggedFailures.clear();
  }

  /** `server` must not contain credentials. */
  connectFailed(server: string, reason: string): void {
    this.#context.counters.connect_failures_total++;
    this.#connectFailure = `cannot connect to ${server}: ${reason}`;
    if (isFirst(this.#loggedFailures, reason))
      this.#context.logger.warn({ reason, server }, 'cannot connect to NATS; retrying');
  }

  denied({ operation, subject, message }: PermissionViolationError): void {
    this.#context.counters.permission_errors_total++;
    if (this.#currentDenial() === null) this.#loggedDenials.clear();
    this.#denial = { message, atMs: performance.now() };
    // Deduplicate by the subject's first four tokens, because later tokens contain random IDs.
    if (isFirst(this.#loggedDenials, `${operation} ${subject.split('.', 4).join('.')}`))
      this.#context.logger.warn({ reason: message }, 'the NATS user lacks a permission (see docs/nats.md); retrying');
  }

  /** NATS does not announce a new permission. Denied operations are retried, so a denial that stops recurring has ended. */
  #currentDenial(): string | null {
    const { retryMsMax, auditMs } = this.#context.timing;
    if (this.#denial === null || performance.now() - this.#denial.atMs > 2 * (retryMsMax + auditMs)) return null;
    return this.#denial.message;
  }
}

function isFirst(logged: Set<string>, key: string): boolean {
  if (logged.has(key) || logged.size >= loggedMax) return false;
  logged.add(key);
  return true;
}
