import { request as plainRequest, type Agent } from 'node:http';
import { request as secureRequest } from 'node:https';
import { Readable } from 'node:stream';
import { headerLimitProblem, headerToken, mayRefuseHeaders, tokenSizeProblem, usesTls } from '@skerry/base';
import { tlsOptionsOf, type CallerTls } from './dial.ts';
import { tlsFailure } from './failure.ts';

/** A token, or a function that returns the current one. */
export type AccessToken = string | (() => Promise<string>);

export interface RequestOptions {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal?: AbortSignal;
  /** By default, the request trusts the CAs that Node trusts. */
  readonly tls?: CallerTls | undefined;
  readonly accessToken?: AccessToken | undefined;
  /** Opens the connection of an HTTPS request, for example through a proxy. */
  readonly agent?: Agent | undefined;
}

/** Marks a token that is sent by HTTPS, so that a node behind a proxy that ends TLS does not relay it in clear text. */
export const sentByTlsHeader = 'skerry-sent-by-tls';

const redirects: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
const redirectsMax = 20;

export async function currentToken(token: AccessToken | undefined): Promise<string | undefined> {
  return typeof token === 'function' ? token() : token;
}

/**
 * Sends one HTTP request. It behaves like `fetch`, which has no option for certificates, and none to ignore a proxy in the environment.
 * A token that is too large for a node or for a proxy results in a 401 response with the reason, like any other refused token.
 */
export async function request(
  url: string | URL,
  { accessToken: source, ...given }: RequestOptions = {},
): Promise<Response> {
  const accessToken = await currentToken(source);
  if (accessToken === undefined) return send(url, given);
  const sizeProblem = tokenSizeProblem(accessToken);
  if (sizeProblem !== null) return unauthenticated(sizeProblem);
  const mark = usesTls(String(url)) ? { [sentByTlsHeader]: 'true' } : {};
  const headers = { ...given.headers, ...mark, authorization: `Bearer ${headerToken(accessToken)}` };
  const response = await send(url, { ...given, headers });
  if (!mayRefuseHeaders(response.status)) return response;
  const problem = headerLimitProblem(accessToken, response.status, await response.clone().text());
  return problem === null ? response : unauthenticated(problem);
}

function unauthenticated(detail: string): Response {
  return Response.json({ code: 'UNAUTHENTICATED', detail }, { status: 401 });
}

type SendOptions = Omit<RequestOptions, 'accessToken'>;

/** A request that begins as plain HTTP follows redirects, by the rules of `fetch`. */
async function send(first: string | URL, given: SendOptions): Promise<Response> {
  let [url, options] = [new URL(first), given];
  if (url.protocol === 'https:') return sendOnce(url, options);
  for (let count = 0; count <= redirectsMax; count++) {
    const response = await sendOnce(url, options);
    const location = response.headers.get('location');
    if (location === null || !redirects.has(response.status)) return response;
    await response.body?.cancel();
    const next = new URL(location, url);
    options = afterRedirect(options, response.status, next.origin === url.origin);
    url = next;
  }
  throw new TypeError(`there were more than ${redirectsMax} redirects`);
}

function afterRedirect({ body, ...options }: SendOptions, status: number, isSameOrigin: boolean): SendOptions {
  const headers = Object.fromEntries(
    Object.entries(options.headers ?? {}).filter(([name]) => isSameOrigin || name.toLowerCase() !== 'authorization'),
  );
  const becomesGet = status === 303 || (status < 303 && options.method === 'POST');
  if (becomesGet) return { ...options, headers, method: 'GET' };
  return { ...options, headers, ...(body !== undefined && { body }) };
}

function sendOnce(url: URL, { tls, agent, body, ...options }: SendOptions): Promise<Response> {
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      // A name with several addresses fails with one error for each, and has no message of its own.
      const cause = error instanceof AggregateError ? (error.errors[0] as Error) : error;
      if (error.name === 'AbortError') reject((options.signal?.reason as Error | undefined) ?? error);
      else reject(new TypeError(tlsFailure(cause, url) ?? cause.message, { cause }));
    };
    // Node gives a DELETE no length by itself.
    const length = body === undefined ? {} : { 'content-length': Buffer.byteLength(body) };
    const common = { ...options, headers: { accept: '*/*', 'user-agent': 'skerry', ...length, ...options.headers } };
    // The default agents would use a proxy if NODE_USE_ENV_PROXY is set.
    const sent =
      url.protocol === 'https:'
        ? secureRequest(url, { ...tlsOptionsOf(tls), ...common, agent: agent ?? false })
        : plainRequest(url, { ...common, agent: false });
    sent.on('error', fail).on('response', (response) => {
      const { statusCode: status = 500, headers } = response;
      if (status < 200 || status > 599) return void sent.destroy(new Error(`the response has the status ${status}`));
      const given = Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]);
      const isEmpty = [204, 205, 304].includes(status);
      if (isEmpty) response.resume();
      // A body is streamed, because it can be larger than memory.
      const content = isEmpty ? null : (Readable.toWeb(response) as ReadableStream<Uint8Array>);
      resolve(new Response(content, { status, headers: given }));
    });
    sent.end(body);
  });
}
