import { messageOf } from '@skerry/base';
import type { Host, OpenSocket, Socket } from '../host.ts';
import { closeAsUnauthenticated } from './token-refusal.ts';
import type { SocketToken } from './token-renewal.ts';

/** Returns the current access token. The client calls it whenever it opens a connection, and before a JWT expires. */
export type AccessTokenSource = () => string | Promise<string>;

/** A socket whose token came from a function. */
export interface TokenSocket extends Socket {
  readonly accessToken?: SocketToken;
}

/** Connection attempts share a pending call for this long, so a source that is slower than one attempt still succeeds. */
const sharedMsMax = 10_000;

/** Opens each socket with the token that `source` returns at that time. */
export function openerWithTokenFrom(
  source: AccessTokenSource,
  openerWith: (accessToken: string) => OpenSocket,
  nowMs: Host['nowMs'],
): OpenSocket {
  let pending: { readonly token: Promise<string>; readonly sinceMs: number } | null = null;
  const currentToken = (): Promise<string> => {
    if (pending !== null && nowMs() < pending.sinceMs + sharedMsMax) return pending.token;
    const call = { token: tokenFrom(source), sinceMs: nowMs() };
    const forget = (): void => {
      if (pending === call) pending = null;
    };
    call.token.then(forget, forget);
    pending = call;
    return call.token;
  };
  return (url, listener) => {
    let socket: Socket | null = null;
    let sent: SocketToken | undefined;
    let isClosed = false;
    const open = async (): Promise<void> => {
      try {
        const token = await currentToken();
        sent = { token, next: currentToken };
        if (isClosed) listener.onClose('closed');
        else socket = openerWith(token)(url, listener);
      } catch (error) {
        const detail = `cannot get an access token: ${messageOf(error)}`;
        closeAsUnauthenticated(listener, detail);
      }
    };
    void open();
    const lazy = {
      send: (bytes: Uint8Array) => socket?.send(bytes),
      bufferedBytes: () => socket?.bufferedBytes() ?? 0,
      get heardBytes() {
        return socket?.heardBytes;
      },
      connectMs: () => (socket === null ? null : socket.connectMs === undefined ? 0 : socket.connectMs()),
      get accessToken() {
        return sent;
      },
      close: () => {
        isClosed = true;
        socket?.close();
      },
    };
    return lazy as TokenSocket;
  };
}

async function tokenFrom(source: AccessTokenSource): Promise<string> {
  const token: unknown = await source();
  if (typeof token !== 'string') throw new TypeError(`it must return a string, not ${typeof token}`);
  return cleanToken(token);
}

/** The token as it is sent. Files and command output usually add a newline, which is never part of a token. */
export function cleanToken(token: string): string {
  const trimmed = token.trim();
  const at = trimmed.search(/[\r\n]/);
  if (at >= 0) throw new TypeError(`accessToken: character ${at + 1} is a line break; pass only the token`);
  return trimmed;
}
