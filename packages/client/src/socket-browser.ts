import { subprotocolToken } from '@skerry/base';
import type { OpenSocket, Socket, SocketListener, SocketOptions } from './host.ts';

/** The global WebSocket of a browser, which has certificates of its own. */
export function socketOpener({ tls, accessToken }: SocketOptions = {}): OpenSocket {
  if (tls !== undefined)
    throw new TypeError('tls: this option is available only in Node.js; a browser uses its own certificate store');
  // A page can set no header; so the token is offered as a protocol behind the one that is taken.
  const protocols = accessToken === undefined ? [] : ['skerry', `skerry.token.${subprotocolToken(accessToken)}`];
  return (url, listener) => openSocket(url, protocols, listener);
}

function openSocket(url: string, protocols: string[], listener: SocketListener): Socket {
  const socket = new WebSocket(url, protocols);
  socket.binaryType = 'arraybuffer';
  socket.onopen = () => {
    listener.onOpen();
  };
  socket.onmessage = ({ data }: MessageEvent<unknown>) => {
    // A text frame is not of this protocol; no bytes make no frame, so the codec says so.
    listener.onFrame(data instanceof ArrayBuffer ? new Uint8Array(data) : new Uint8Array(0));
  };
  socket.onclose = ({ code, reason }) => {
    listener.onClose(`${code} ${reason}`.trim());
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
