import { errorEntry, type ErrorCode, type HttpProblem, type HttpViolation } from '@skerry/protocol';

/** Of every answer: the region that gave it. */
export const regionHeader = 'skerry-region';

/** Ends the handling of an HTTP request with a problem. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly problem: HttpProblem;

  constructor(
    code: ErrorCode,
    detail: string,
    options: {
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
      code,
      // An error that carries a ticket is indefinite whatever stands in the table.
      definite: options.ticket === undefined && (options.definite ?? entry.definite),
      retry: entry.retry,
      ...(options.ticket === undefined ? {} : { ticket: ticketAddress(options.ticket) }),
      ...(options.replicatedTo && { outcome: 'applied', replicatedTo: options.replicatedTo }),
      ...(options.deleted === undefined ? {} : { deleted: options.deleted }),
      ...(options.violations && { violations: options.violations }),
    };
  }

  /** The problem as a node of this region tells it; null: of none that is named. */
  of(region: string | null): HttpProblem {
    return region === null ? this.problem : { ...this.problem, region };
  }
}

export function receiptAddress(receipt: string): string {
  return `/v1/receipts/${encodeURIComponent(receipt)}`;
}

export function ticketAddress(ticket: string): string {
  return `/v1/tickets/${encodeURIComponent(ticket)}`;
}
