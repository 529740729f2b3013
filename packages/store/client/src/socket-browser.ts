import { headerLimitHint, subprotocolToken } from '@skerry/base';
import { unlessOversized } from './connection/token-refusal.ts';
import type { OpenSocket, Socket, SocketListener, SocketOptions } from './host.ts';

/** Opens sockets with the browser's global WebSocket, which uses the browser's certificate store. */
export function socketOpener({ tls, accessToken }: SocketOptions = {}): OpenSocket {
  if (tls !== undefined)
    throw new TypeError('tls: this option is available only in Node.js; a browser uses its own certificate store');
  // A web page cannot set headers, so it offers the token as a second subprotocol. The node selects the first.
  const protocols = accessToken === undefined ? [] : ['skerry', `skerry.token.${subprotocolToken(accessToken)}`];
  // A browser hides the status of a refused upgrade.
  const hint = headerLimitHint(accessToken ?? '');
  return unlessOversized(accessToken, (url, listener) => openSocket(url, { protocols, hint }, listener));
}

/** `hint` is added to the reason if the socket never opens. */
function openSocket(
  url: string,
  { protocols, hint }: { readonly protocols: string[]; readonly hint: string | null },
  listener: SocketListener,
): Socket {
  const socket = new WebSocket(url, protocols);
  socket.binaryType = 'arraybuffer';
  let suffix = hint === null ? '' : `; ${hint}`;
  socket.onopen = () => {
    suffix = '';
    listener.onOpen();
  };
  socket.onmessage = ({ data }: MessageEvent<unknown>) => {
    // The protocol has no text frames. Pass an empty frame instead, which the decoder rejects as malformed.
    listener.onFrame(data instanceof ArrayBuffer ? new Uint8Array(data) : new Uint8Array(0));
  };
  socket.onclose = ({ code, reason }) => {
    listener.onClose(`${code} ${reason}`.trim() + suffix);
  };
  return {
    send: (bytes) => {
      socket.send(bytes as Uint8Array<ArrayBuffer>);
    },
    bufferedBytes: () => socket.bufferedAmount,
    close: () => {
      socket.close();
    },
  };
}
