import { spawn } from 'node:child_process';
import { on } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { LoginTokens } from '@skerry/protocol';
import { listen, makeServer } from '@skerry/sockets';
import { CliError, exitCode } from '@skerry/processes';
import type { Terminal } from '../../shared/base/terminal.ts';
import type { Provider } from '../../shared/login/provider.ts';

const host = '127.0.0.1';
const waitMsMax = 600_000;
const plainText = {
  'content-type': 'text/plain; charset=utf-8',
  'x-content-type-options': 'nosniff',
  connection: 'close',
};

export interface BrowserLogin<Result> {
  readonly terminal: Terminal;
  /** The loopback port to which the provider redirects; 0 for any. */
  readonly port: number;
  /** Completes the login. The browser waits for it, so that it shows the real outcome. */
  readonly accept: (tokens: LoginTokens) => Promise<Result>;
}

/** Signs in through the browser, and receives the authorization code on loopback (RFC 8252). */
export async function loginInBrowser<Result>(
  provider: Provider,
  { terminal, port, accept }: BrowserLogin<Result>,
): Promise<Result> {
  const server = makeServer(() => {});
  const bound = await listen(server, { host, port }).catch((error: unknown) => {
    throw new CliError(`cannot listen on port ${port}: ${(error as Error).message}`);
  });
  const expired = AbortSignal.timeout(waitMsMax);
  try {
    const requests = on(server, 'request', { signal: AbortSignal.any([terminal.interrupted, expired]) });
    const redirectUri = `http://${host}:${bound}/callback`;
    let authorization = await provider.authorize(redirectUri);
    const { url } = authorization;
    terminal.err(`Sign in with your browser. If it does not open, go to this address, or use --device:\n${url.href}\n`);
    openBrowser(url.href, terminal.env);
    for await (const [request, response] of requests as AsyncIterable<[IncomingMessage, ServerResponse]>) {
      const redirected = new URL(redirectUri);
      redirected.search = /^\/callback(\?.*)$/.exec(request.url ?? '')?.[1] ?? '';
      // Any web page can send requests to this port, and must not be able to end the login.
      if (redirected.searchParams.get('state') !== authorization.state) {
        response.writeHead(404, plainText).end('Not found.\n');
        continue;
      }
      const fallback = await authorization.fallback(redirected);
      if (fallback === null) return await report(response, authorization.finish(redirected).then(accept));
      authorization = fallback;
      terminal.err(`The provider refused to prompt for consent. Trying again without that:\n${fallback.url.href}\n`);
      response.writeHead(302, { ...plainText, location: fallback.url.href }).end();
    }
    throw new CliError('the login was interrupted');
  } catch (error) {
    throw expired.aborted ? new CliError('nobody signed in within ten minutes', exitCode.timeout) : error;
  } finally {
    server.close().closeAllConnections();
  }
}

async function report<Result>(response: ServerResponse, outcome: Promise<Result>): Promise<Result> {
  const closed = new Promise((resolve) => response.once('close', resolve));
  const [status, text] = await outcome.then(
    () => [200, 'You are signed in to Skerry, and can close this page.'] as const,
    (error: unknown) => [403, `You are not signed in to Skerry: ${(error as Error).message}`] as const,
  );
  response.writeHead(status, plainText).end(`${text}\n`);
  await closed;
  return outcome;
}

/** The address is also printed, so a failure needs no message. No shell is involved. */
function openBrowser(url: string, env: Terminal['env']): void {
  const openers: Partial<Record<string, string[]>> = {
    darwin: ['open'],
    win32: ['rundll32', 'url.dll,FileProtocolHandler'],
  };
  const [program = '', ...args] = env['BROWSER'] ? [env['BROWSER']] : (openers[process.platform] ?? ['xdg-open']);
  spawn(program, [...args, url], { env, stdio: 'ignore', detached: true })
    .on('error', () => {})
    .unref();
}
