import {
  constants,
  performServerHandshake,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import { tokenRoomBytes } from './header-limit.ts';

/** The limit on a request's headers, as the protocol counts them: each field has an overhead (RFC 9113, section 6.5.2). */
const headerBytesMax = 16_384 + tokenRoomBytes;
const fieldOverheadBytes = 32;
/** Large enough never to limit a client. The windows of the streams bound what is buffered. */
const receiveWindowBytes = 16 * 1_024 * 1_024;
/** A connection that is silent for this long gets a PING, and is closed if it stays silent for as long again. */
const silentMsMax = 60_000;

const sessionOptions = {
  maxHeaderListPairs: headerBytesMax / fieldOverheadBytes,
  // Node counts unread responses against this limit in megabytes, and then refuses new streams. One slow watcher would thus fail the
  // other calls of its connection. The listener bounds those bytes instead.
  maxSessionMemory: 2 ** 32 - 1,
  // Each canceled call is a reset. By default, a client gets GOAWAY after 1,000 resets plus 33 a second. These options need Node 22.10.
  streamResetBurst: 10_000,
  streamResetRate: 1_000,
};

/** Receives an open stream, whose `error` events are already handled. If a header is repeated, `headers` has its last value. */
export type Http2StreamListener = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void;

/** Serves HTTP/2 on a paused socket, starting with the bytes that it has buffered. */
export function startHttp2Session(
  socket: Socket,
  streamsMax: number,
  onStream: Http2StreamListener,
): ServerHttp2Session {
  const settings = { maxConcurrentStreams: streamsMax, maxHeaderListSize: headerBytesMax };
  // Node 26 counts a canceled stream until it has handled the whole read, so it can reject the streams that a client opens in their
  // place. By default, 100 rejections in a row would also end the connection.
  const maxSessionRejectedStreams = streamsMax + 100;
  const session = performServerHandshake(socket, { settings, maxSessionRejectedStreams, ...sessionOptions });
  session.setLocalWindowSize(receiveWindowBytes);
  // Node reports a client's resets and protocol violations as errors. A `close` event follows each.
  session.on('error', ignore);
  session.on('stream', (stream, headers, _flags, fields: readonly string[] = []) => {
    stream.on('error', ignore);
    if (stream.closed) return;
    let byteCount = 0;
    for (let at = 0; at < fields.length; at += 2) {
      const [name, value] = [fields[at] as string, fields[at + 1] as string];
      headers[name] = value;
      byteCount += name.length + value.length + fieldOverheadBytes;
    }
    // Node enforces this limit only after the client has acknowledged the settings, which it need never do.
    if (byteCount > headerBytesMax) setImmediate(() => stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM));
    else onStream(stream, headers);
  });
  // The sockets of an HTTP/1.1 server stay half open when the client ends its side. After a protocol violation, Node 22.3 also keeps
  // the streams of a closed socket.
  for (const event of ['end', 'close']) socket.once(event, () => session.destroy());
  closeWhenSilent(session, socket);
  return session;
}

/** Sends GOAWAY, and closes the connection when its streams have ended. The client retries later streams elsewhere. */
export function closeHttp2Session(session: ServerHttp2Session): void {
  // Node throws an uncaught exception if a session closes before it has read the bytes that its socket had buffered.
  setImmediate(() => session.close());
}

/**
 * After some protocol violations, and after too many resets, Node 20 to 24 send GOAWAY and stop reading, but emit no event and never close
 * the socket. Without this check, anybody could use up the port's connections for good.
 */
function closeWhenSilent(session: ServerHttp2Session, socket: Socket): void {
  let { bytesRead } = socket;
  let wasSilent = false;
  const timer = setInterval(() => {
    const isSilent = socket.bytesRead === bytesRead;
    if (isSilent && wasSilent) socket.destroy();
    else if (isSilent && !session.destroyed) session.ping(ignore);
    [bytesRead, wasSilent] = [socket.bytesRead, isSilent];
  }, silentMsMax).unref();
  socket.once('close', () => clearInterval(timer));
}

function ignore(): void {}
