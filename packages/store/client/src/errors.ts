import { errorEntry, type ErrorCode, type ErrorDetails, type Outcome, type RetryAdvice } from '@skerry/protocol';

/** Options for constructing a {@link SkerryError}. */
export interface SkerryErrorOptions {
  readonly code: ErrorCode;
  readonly detail?: string;
  readonly details?: ErrorDetails | undefined;
  /** The ticket of a write that may have been applied. A ticket makes the error indefinite. */
  readonly ticket?: string;
  /** Overrides whether the error is definite. The default depends on the code. */
  readonly definite?: boolean;
  /** The region that returned the error. */
  readonly region?: string | null | undefined;
  /** The outcome of a write that has timed out. */
  readonly outcome?: Outcome | null | undefined;
  /** The regions that had confirmed the call when it timed out. */
  readonly replicatedTo?: readonly string[] | undefined;
}

/** The error with which the client's calls reject. docs/reference/errors.md describes each code. */
export class SkerryError extends Error {
  override readonly name = 'SkerryError';
  /** Identifies the kind of error. Match on this field rather than on the message. */
  readonly code: ErrorCode;
  /** The specific cause, such as the value or limit involved. It may be empty. */
  readonly detail: string;
  /** Facts from `detail`, for programs. The wording of `detail` can change between releases. */
  readonly details: ErrorDetails;
  /** True if the call has had no effect and never will. If false, a write may have been applied. */
  readonly definite: boolean;
  /** Whether and where a retry can succeed. */
  readonly retry: RetryAdvice;
  /** The ticket of a write that may have been applied, or null. Pass it to `db.resolve()` to learn the outcome. */
  readonly ticket: string | null;
  /** The region that returned the error, or null if the client itself raised it. */
  readonly region: string | null;
  /** For the `TIMEOUT` of a write, its outcome as `blocking: false` would have returned it. Otherwise null. */
  readonly outcome: Outcome | null;
  /** For the `TIMEOUT` of a call with `regions`, the regions that are known to have the write. Otherwise empty. */
  readonly replicatedTo: readonly string[];

  constructor(options: SkerryErrorOptions) {
    const { code, detail = '', details = {}, ticket, definite, region, outcome, replicatedTo } = options;
    const entry = errorEntry(code);
    super(detail === '' ? `${code}: ${entry.text}` : `${code}: ${entry.text} (${detail})`);
    this.code = code;
    this.detail = detail;
    this.details = details;
    this.ticket = ticket ?? null;
    this.region = region ?? null;
    this.definite = ticket === undefined && (definite ?? entry.definite);
    this.retry = entry.retry;
    this.outcome = outcome ?? null;
    this.replicatedTo = replicatedTo ?? [];
  }
}

/**
 * The "not found" errors for leases, members, receipts and tickets. These exist in only one region, so another region
 * may have the item.
 */
const ofOneRegion: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'LEASE_NOT_FOUND',
  'MEMBER_UNKNOWN',
  'RECEIPT_UNKNOWN',
  'TICKET_UNKNOWN',
]);

/**
 * Returns the detail text for an error from a node of `region`, for a client whose home region is `home`. The text
 * names the region after a failover, and for errors that are specific to one region.
 */
export function detailFrom(
  { code, detail }: { readonly code: ErrorCode; readonly detail: string },
  { region, home }: { readonly region: string | null; readonly home: string },
): string {
  if (region === null || (region === home && !ofOneRegion.has(code))) return detail;
  const where = region === home ? `in ${region}` : `in ${region}, the failover region while ${home} is unreachable`;
  return detail === '' ? where : `${detail}; ${where}`;
}
