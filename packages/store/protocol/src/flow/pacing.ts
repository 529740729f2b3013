import { encodeFrame } from '../wire/codec.ts';
import type { AckMessage, MarkMessage, PieceMessage } from '../wire/messages.ts';
import { ProtocolError } from '../wire/protocol-error.ts';
import { SendWindow } from './send-window.ts';

/* Both directions of a paced connection (I29). "Pacing" in packages/store/protocol/README.md specifies the messages. */

/** The sender of this feature reads and acknowledges `piece` and `mark`. */
export const pacingFeature = 'pacing';
/** The client sees only complete messages, as in a browser, so it needs frequent pieces as signs of life. */
export const smallPiecesFeature = 'smallPieces';

/** The first pieces for a receiver that takes each as a sign of life. One takes 64 ms at 256 kbit/s. */
export const smallPieceBytes: number = 2 * 1_024;
const pieceBytesMax = 256 * 1_024;
/** Pieces grow with the speed of the path, so that this many arrive in a round trip plus the target delay. */
const piecesPerCapacity = 16;

/** Sends frames within a {@link SendWindow}, and large frames in pieces. Urgent frames bypass it. */
export class PacedSender {
  readonly #window = new SendWindow();
  readonly #pieceBytesMin: number;
  readonly #write: (frame: Uint8Array) => void;
  /** The unsent rest of the frame that is being sent in pieces. */
  #rest: Uint8Array | null = null;

  constructor(pieceBytesMin: number, write: (frame: Uint8Array) => void) {
    this.#pieceBytesMin = pieceBytesMin;
    this.#write = write;
  }

  /** The size of the rest of the frame that is being sent in pieces, or 0 if there is none. */
  get unsentBytes(): number {
    return this.#rest?.length ?? 0;
  }

  get pieceBytes(): number {
    const { bytes, capacityBytes } = this.#window;
    const fittingBytes = Math.min(capacityBytes / piecesPerCapacity, bytes / 2, pieceBytesMax);
    return Math.max(this.#pieceBytesMin, Math.floor(fittingBytes));
  }

  /** A larger frame is sent in pieces. */
  get wholeBytesMax(): number {
    return 2 * this.pieceBytes;
  }

  /**
   * Returns whether a frame or a piece may be sent now. If not, an acknowledgment will follow. A mark that is due is sent
   * only here, ahead of further data, so that a single frame costs no acknowledgment.
   */
  prepare(nowMs: number): boolean {
    const hasRoom = this.#window.hasRoom(nowMs);
    if (this.#window.needsCheckpoint) {
      this.#window.checkpoint(nowMs);
      this.#write(encodeFrame([{ kind: 'mark', backlog: this.#window.isLimiting }]));
    }
    return hasRoom;
  }

  /** Sends a frame, or its first piece. No other frame may be in pieces. */
  send(frame: Uint8Array, nowMs: number): void {
    if (frame.length <= this.wholeBytesMax) return this.sendWhole(frame, nowMs);
    this.#rest = frame;
    this.sendNextPiece(nowMs);
  }

  /** Sends a frame, which overtakes the rest of a frame that is in pieces. */
  sendWhole(frame: Uint8Array, nowMs: number): void {
    this.#window.sent(frame.length, nowMs);
    this.#write(frame);
  }

  sendNextPiece(nowMs: number): void {
    if (this.#rest === null) return;
    const bytes = this.#rest.subarray(0, this.pieceBytes);
    this.#rest = bytes.length < this.#rest.length ? this.#rest.subarray(bytes.length) : null;
    this.#window.sent(bytes.length, nowMs);
    this.#window.checkpoint(nowMs);
    this.#write(encodeFrame([{ kind: 'piece', bytes, last: this.#rest === null }], bytes.length + 16));
  }

  /** Throws {@link ProtocolError} if the peer acknowledges more than was sent. */
  acknowledge(ack: AckMessage, nowMs: number): void {
    this.#window.acknowledge(ack, nowMs);
  }
}

/** Joins pieces into frames, and counts pieces and marks for their acknowledgment. */
export class PacedReceiver {
  readonly #startMs: number;
  #count = 0;
  #receivedMs = 0;
  /** The pieces so far are copied to the start of this buffer, because each would keep its own frame in memory. */
  #buffer: Uint8Array | null = null;
  #length = 0;

  constructor(nowMs: number) {
    this.#startMs = nowMs;
  }

  /** Acknowledges everything so far. */
  get ack(): AckMessage {
    return { kind: 'ack', count: this.#count, timeMs: Math.floor(this.#receivedMs - this.#startMs) };
  }

  /** Returns the frame that the message completes, if any. Throws {@link ProtocolError} if that exceeds `frameBytesMax`. */
  receive(message: PieceMessage | MarkMessage, nowMs: number, frameBytesMax: number = Infinity): Uint8Array | null {
    this.#count++;
    this.#receivedMs = nowMs;
    if (message.kind === 'mark') return null;
    const length = this.#length + message.bytes.length;
    if (length > frameBytesMax)
      throw new ProtocolError(
        'FRAME_TOO_LARGE',
        `at least ${length} bytes, the limit is ${frameBytesMax}; to allow more, raise clientLimits.frameBytesMax on the node`,
      );
    let buffer = this.#buffer;
    if (buffer === null || length > buffer.length) {
      buffer = new Uint8Array(message.last ? length : 2 * length);
      if (this.#buffer !== null) buffer.set(this.#buffer.subarray(0, this.#length));
    }
    buffer.set(message.bytes, this.#length);
    this.#buffer = message.last ? null : buffer;
    this.#length = message.last ? 0 : length;
    return message.last ? buffer.subarray(0, length) : null;
  }
}

export function isPacingMessage({ kind }: { readonly kind: string }): boolean {
  return kind === 'piece' || kind === 'mark' || kind === 'ack';
}
