import { errorEntry, type ErrorCode, type ErrorDetails, type HttpProblem, type HttpViolation } from '@skerry/protocol';

/** The response header that names the responding region. */
export const regionHeader = 'skerry-region';

/** Fails an HTTP request with an `application/problem+json` response. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly problem: HttpProblem;

  constructor(
    code: ErrorCode,
    detail: string,
    options: {
      readonly details?: ErrorDetails | undefined;
      readonly definite?: boolean;
      readonly ticket?: string;
      readonly deleted?: number;
      readonly replicatedTo?: readonly string[];
      readonly violations?: readonly HttpViolation[];
    } = {},
  ) {
    super(`${code}: ${detail}`);
    const entry = errorEntry(code);
    this.problem = {
      type: `urn:skerry:error:${code}`,
      title: entry.text,
      status: entry.httpStatus,
      detail,
      ...(options.details && { details: options.details }),
      code,
      // An error that carries a ticket is always indefinite, regardless of the error table.
      definite: options.ticket === undefined && (options.definite ?? entry.definite),
      retry: entry.retry,
      ...(options.ticket === undefined ? {} : { ticket: ticketAddress(options.ticket) }),
      ...(options.replicatedTo && { outcome: 'applied', replicatedTo: options.replicatedTo }),
      ...(options.deleted === undefined ? {} : { deleted: options.deleted }),
      ...(options.violations && { violations: options.violations }),
    };
  }

  /** Returns the problem body with the responding region, unless `region` is null. */
  problemWithRegion(region: string | null): HttpProblem {
    return region === null ? this.problem : { ...this.problem, region };
  }
}

export function receiptAddress(receipt: string): string {
  return `/v1/receipts/${encodeURIComponent(receipt)}`;
}

export function ticketAddress(ticket: string): string {
  return `/v1/tickets/${encodeURIComponent(ticket)}`;
}
