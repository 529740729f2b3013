import type { NodeId, Random } from '@skerry/base';
import { currentRelease, previousRelease, releaseOf, releaseText, type Release } from '@skerry/replica';
import {
  closeWithReason,
  handshakeMsMax,
  limitFrames,
  nodeCloseCode,
  problemWith,
  proofOfWebSocket,
  type LiveCertificates,
} from '@skerry/sockets';
import type { Logger } from 'pino';
import type { RawData, WebSocket } from 'ws';
import type { PeerLimits } from '../config/limits.ts';
import type { PeerFeatures } from './features.ts';
import { readHello, type PeerHello, type PeerRefusal } from './handshake.ts';

/** The identity, settings and services that a node needs to connect to its peers. */
export interface PeerContext {
  readonly own: PeerHello;
  /** The features that this node currently announces. */
  readonly features: () => readonly string[];
  readonly limits: PeerLimits;
  /** Default: connections are plaintext, and peers are not authenticated. */
  readonly certificates?: LiveCertificates | null;
  readonly random: Random;
  readonly log: Logger;
}

/** The information about a peer socket that is available before the handshake. */
export interface HandshakeContext {
  /** The features that the peer announced in the WebSocket upgrade. */
  readonly features: PeerFeatures;
  /** The node that this side dialed, and the timeout of this attempt. Absent for an incoming connection. */
  readonly dialed?: { readonly node: NodeId; readonly timeoutMs: number };
}

interface HandshakeOptions extends HandshakeContext {
  /** Decides whether to admit a peer with a valid hello. Null admits it. */
  readonly check: (hello: PeerHello, features: ReadonlySet<string>) => Promise<PeerRefusal | null>;
  /** Fault injection: the peer gets no response at all. */
  readonly ignore?: (hello: PeerHello) => boolean;
}

export interface HandshakeResult {
  readonly hello: PeerHello;
  readonly features: ReadonlySet<string>;
  /** How long the handshake took: at least one round trip. */
  readonly durationMs: number;
  /** Frames that arrived together with the handshake. */
  readonly earlyFrames: readonly { readonly data: RawData; readonly isBinary: boolean }[];
}

/** The dialing side sends this once it has admitted the other side. */
const ready = '{"ready":true}';
/** The fields of a hello are bounded, and take less than 500 bytes together. */
const helloBytesMax = 4_096;
/**
 * The most that `ws` can receive. A log entry or a chunk of a snapshot holds at least one whole value, which merges can
 * grow to any size. Refusing that message from an admitted peer would stall its partition for good (I33).
 */
const messageBytesMax = 2 ** 31 - 1;

/**
 * Runs the handshake on an open socket: hello, hello, ready. Neither side sends messages before both have admitted the
 * other. On success the socket is paused, so that no frame is lost before the caller listens. On refusal it is closed.
 */
export async function runHandshake(
  socket: WebSocket,
  { own, limits }: PeerContext,
  { features, dialed, check, ignore }: HandshakeOptions,
): Promise<HandshakeResult | PeerRefusal> {
  const startMs = performance.now();
  const timeoutMs = dialed?.timeoutMs ?? handshakeMsMax(limits);
  // An error event without a listener would end the process.
  socket.on('error', () => socket.terminate());
  const reader = new HandshakeReader(socket);
  limitFrames(socket, helloBytesMax);
  try {
    // Null if the connection requires no certificate.
    const proof = proofOfWebSocket(socket);
    if (proof !== null && 'problem' in proof)
      return refuse(socket, { code: 'WRONG_CERTIFICATE', detail: proof.problem });
    if (dialed !== undefined) socket.send(JSON.stringify(own));
    const text = await reader.nextText(timeoutMs);
    if (typeof text !== 'string') return refuse(socket, text);
    const hello = readHello(text, own);
    if ('code' in hello) return refuse(socket, hello);
    const mismatch = proof === null ? null : problemWith(proof, hello);
    if (mismatch !== null) return refuse(socket, { code: 'WRONG_CERTIFICATE', detail: mismatch });
    if (ignore?.(hello) === true) {
      setTimeout(() => socket.terminate(), limits.handshakeMs).unref();
      return { code: 'TIMEOUT', detail: 'disconnected by fault injection' };
    }
    if (releaseOf(features) < previousRelease) {
      const detail = unsupportedVersion(releaseOf(features));
      return refuse(socket, { code: 'PROTOCOL_VERSION', detail, node: hello.node });
    }
    if (dialed !== undefined && hello.node !== dialed.node)
      return refuse(socket, {
        code: 'WRONG_NODE',
        detail: `expected ${dialed.node} at this address, but found ${hello.node}`,
      });
    const refusal = await check(hello, features);
    if (refusal !== null) return refuse(socket, refusal);
    if (socket.readyState !== socket.OPEN)
      return { code: 'TIMEOUT', detail: 'the connection closed during the handshake' };
    // The peer may send data as soon as it has this side's next frame.
    limitFrames(socket, messageBytesMax);
    socket.send(dialed === undefined ? JSON.stringify(own) : ready);
    const answer = dialed === undefined ? await reader.nextText(timeoutMs) : ready;
    if (typeof answer !== 'string') return refuse(socket, answer);
    if (answer !== ready)
      return refuse(socket, { code: 'MALFORMED_FRAME', detail: 'the second frame is not a ready message' });
    return { hello, features, durationMs: performance.now() - startMs, earlyFrames: reader.frames };
  } finally {
    reader.stop();
  }
}

/** The other side receives the text as a WebSocket close reason, which leaves 105 bytes after the code. */
function unsupportedVersion(release: Release): string {
  const version = release === 0 ? 'an early version' : `version ${releaseText(release)}`;
  return `the node runs ${version}: upgrade one release at a time, or stop all nodes and start them on ${releaseText(currentRelease)}`;
}

function refuse(socket: WebSocket, refusal: PeerRefusal): PeerRefusal {
  closeWithReason(socket, refusal.code, refusal.detail);
  return refusal;
}

type Frame = HandshakeResult['earlyFrames'][number];

/** Reads the frames of a handshake one at a time. The socket is paused except while a frame is awaited. */
class HandshakeReader {
  readonly #socket: WebSocket;
  /** Received and not yet read. */
  readonly frames: Frame[] = [];
  /** Called when a frame arrives or the socket closes. */
  #wake: (() => void) | null = null;
  #closed: PeerRefusal | null = null;

  constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.on('message', this.#onMessage);
    socket.on('close', this.#onClose);
    socket.on('error', this.#onError);
  }

  /** Returns the next frame, which must be text, or the reason why none arrived. */
  async nextText(timeoutMs: number): Promise<string | PeerRefusal> {
    if (this.frames.length === 0 && this.#closed === null) await this.#wait(timeoutMs);
    const frame = this.frames.shift();
    if (frame === undefined) return this.#closed ?? { code: 'TIMEOUT', detail: 'no hello was received' };
    if (frame.isBinary) return { code: 'MALFORMED_FRAME', detail: 'the first frame is not a hello' };
    return (frame.data as Buffer).toString();
  }

  stop(): void {
    this.#socket.off('message', this.#onMessage);
    this.#socket.off('close', this.#onClose);
    this.#socket.off('error', this.#onError);
  }

  async #wait(timeoutMs: number): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    if (this.#socket.isPaused) this.#socket.resume();
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      timer = setTimeout(resolve, timeoutMs);
    });
    clearTimeout(timer);
  }

  readonly #onMessage = (data: RawData, isBinary: boolean): void => {
    // Pausing the socket does not stop the remaining frames of the chunk that was already read.
    this.#socket.pause();
    this.frames.push({ data, isBinary });
    this.#wake?.();
  };

  readonly #onError = ({ code }: NodeJS.ErrnoException): void => {
    if (code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH')
      this.#closed = { code: 'MALFORMED_FRAME', detail: `a handshake frame exceeds ${helloBytesMax} bytes` };
  };

  readonly #onClose = (code: number, reason: Buffer): void => {
    this.#closed ??= readRefusal(code, reason.toString());
    this.#wake?.();
  };
}

/** Converts the peer's close code and reason during the handshake to a refusal. */
function readRefusal(code: number, reason: string): PeerRefusal {
  const at = reason.indexOf(': ');
  if (code !== nodeCloseCode || at < 1) return { code: 'TIMEOUT', detail: `the connection closed (${code})` };
  const detail = `reported by the peer: ${reason.slice(at + 2)}`;
  return { code: reason.slice(0, at) as PeerRefusal['code'], detail, isTheirs: true };
}
