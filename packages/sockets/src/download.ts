import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { get as secureGet } from 'node:https';
import { nodeAddresses, tlsOptionsOf } from './dial.ts';

export interface DownloadOptions {
  /** The CA certificates to trust, in PEM. The default is the trust store of Node. */
  readonly ca?: string | undefined;
  readonly bytesMax: number;
  /** For the lookup, the connection and the whole body. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Fetches a small document for a node. It follows no redirect, and rejects unless the status is 200. */
export async function download(url: string, { ca, bytesMax, timeoutMs, signal }: DownloadOptions): Promise<Buffer> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const request = (url.startsWith('https:') ? secureGet : get)(url, {
    ...tlsOptionsOf({ ca }),
    agent: false,
    headers: { accept: 'application/json, application/jwk-set+json', 'user-agent': 'skerry' },
    lookup: nodeAddresses.lookupWithin(timeoutMs / 2),
    signal,
  });
  // `AbortSignal.any` would leave a record of each download in the caller's signal, which lives as long as the node.
  const onTimeout = (): void => void request.destroy(timeout.reason as Error);
  timeout.addEventListener('abort', onTimeout);
  // After the headers, an error also ends the body, where it is handled.
  request.on('error', () => {});
  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(`the status is ${response.statusCode}, not 200`);
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > bytesMax) throw new Error(`the response has more than ${bytesMax} bytes`);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  } catch (error) {
    const { message } = error instanceof AggregateError ? (error.errors[0] as Error) : (error as Error);
    throw new Error(timeout.aborted ? `no complete response within ${timeoutMs} ms` : message, { cause: error });
  } finally {
    timeout.removeEventListener('abort', onTimeout);
    request.destroy();
  }
}
