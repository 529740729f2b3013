import type { EtcdError } from '../errors.ts';

type HeaderValue = string | string[] | undefined;

/** Carries {@link EtcdError.detail}. */
const detailHeader = 'skerry-detail';
/** gRPC clients limit the trailers of a call to 8 KiB. */
const textLengthMax = 800;

/** The access token in a header, with or without `Bearer`. */
export function tokenOf(value: HeaderValue): string | null {
  return typeof value === 'string' && value !== '' ? value.replace(/^Bearer +/i, '') : null;
}

const unitMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };

/** The milliseconds in a `grpc-timeout` header, rounded up; Infinity if it is absent or invalid. */
export function timeoutMsOf(value: HeaderValue): number {
  if (typeof value !== 'string' || !/^\d{1,8}[HMSmun]$/.test(value)) return Infinity;
  return Math.max(1, Math.ceil(Number.parseInt(value, 10) * (unitMs[value.at(-1) as string] as number)));
}

/** Percent-encodes what a header cannot hold, as gRPC does for status messages. */
export function headerText(text: string): string {
  return text
    .slice(0, textLengthMax)
    .trim()
    .replaceAll(/[^ -$&-~]+/g, (run) => Buffer.from(run).toString('hex').toUpperCase().replaceAll(/../g, '%$&'));
}

export function detailHeaders({ detail }: EtcdError): Record<string, string> {
  return detail === '' ? {} : { [detailHeader]: headerText(detail) };
}
