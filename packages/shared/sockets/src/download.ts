import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { get as secureGet } from 'node:https';
import { usesTls } from '@skerry/base';
import { nodeAddresses, tlsOptionsOf } from './dial.ts';
import { tunnelAgent, usesProxy, type ProxySettings } from './proxy.ts';

export interface DownloadOptions {
  /** The CA certificates to trust, in PEM. The default is the trust store of Node. */
  readonly ca?: string | undefined;
  /** The proxy to use. Without one, the connection is direct, regardless of environment variables. */
  readonly proxy?: ProxySettings | null;
  readonly bytesMax: number;
  /** The total time limit for the lookup, the connection and the whole body. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Fetches a small document for a node. It follows no redirect, and rejects unless the status is 200. */
export async function download(url: string, options: DownloadOptions): Promise<Buffer> {
  const { ca, proxy, bytesMax, timeoutMs, signal } = options;
  const lookup = nodeAddresses.lookupWithin(timeoutMs / 2);
  const ended = new AbortController();
  const isProxied = proxy != null && usesProxy(url, proxy.bypass);
  const agent = isProxied && (await tunnelAgent(proxy.url, { signal: ended.signal, lookup }));
  signal.throwIfAborted();
  const request = (usesTls(url) ? secureGet : get)(url, {
    ...tlsOptionsOf({ ca }),
    agent,
    headers: { accept: 'application/json, application/jwk-set+json', 'user-agent': 'skerry' },
    lookup,
    signal: ended.signal,
  });
  // `AbortSignal.any` would leave a record of each download in the caller's signal, which lives as long as the node.
  const timeout = AbortSignal.timeout(timeoutMs);
  const end = (): void => ended.abort();
  for (const each of [signal, timeout]) each.addEventListener('abort', end);
  // An error after the headers also fails the body stream, and is handled there.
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
    const late = `no complete response within ${timeoutMs} ms${isProxied ? ` through the proxy ${new URL(proxy.url).origin}` : ''}`;
    throw new Error(timeout.aborted ? late : message, { cause: error });
  } finally {
    for (const each of [signal, timeout]) each.removeEventListener('abort', end);
    request.destroy();
  }
}
