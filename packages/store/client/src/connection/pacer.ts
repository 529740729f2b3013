import {
  decodeServerFrame,
  encodeFrame,
  PacedReceiver,
  PacedSender,
  smallPieceBytes,
  type AckMessage,
  type ClientMessage,
  type ServerMessage,
} from '@skerry/protocol';
import type { Host } from '../host.ts';

export interface PacerParts {
  readonly host: Host;
  readonly write: (frame: Uint8Array) => void;
  /** True if the message may overtake earlier ones. */
  readonly isUrgent: (message: ClientMessage) => boolean;
  /** Called for each sign that a large transfer is making progress, in either direction. */
  readonly onTransfer: (nowMs: number) => void;
}

/**
 * The client's side of a paced connection. Requests that the window has no room for wait here in order, so that renewals and
 * pings can overtake them (I29).
 */
export class Pacer {
  readonly #parts: PacerParts;
  readonly #sender: PacedSender;
  readonly #receiver: PacedReceiver;
  /** The frames behind the one that the sender has in pieces, oldest first. */
  readonly #frames: Uint8Array[] = [];
  #isAckScheduled = false;
  /** True from when data had to wait or was split, until a frame passes freely again. */
  #isUploading = false;

  constructor(parts: PacerParts) {
    this.#parts = parts;
    this.#sender = new PacedSender(smallPieceBytes, parts.write);
    this.#receiver = new PacedReceiver(parts.host.nowMs());
  }

  send(messages: readonly ClientMessage[], nowMs: number): void {
    const { isUrgent, write } = this.#parts;
    if (messages.every(isUrgent)) return write(encodeFrame(messages));
    const frame = encodeFrame(messages);
    const sender = this.#sender;
    this.#isUploading = this.#hasBacklog || !sender.prepare(nowMs) || frame.length > sender.wholeBytesMax;
    if (!this.#isUploading) return sender.sendWhole(frame, nowMs);
    const urgent = messages.filter(isUrgent);
    if (urgent.length > 0) write(encodeFrame(urgent));
    this.#frames.push(urgent.length === 0 ? frame : encodeFrame(messages.filter((message) => !isUrgent(message))));
    this.#sendBacklog(nowMs);
  }

  /** Returns the messages of a frame, with pieces replaced by the messages that they complete. Throws `ProtocolError`. */
  receive(messages: readonly ServerMessage[], nowMs: number): readonly ServerMessage[] {
    return messages.flatMap((message) => {
      if (message.kind === 'ack') return this.#acknowledged(message, nowMs);
      if (message.kind !== 'piece' && message.kind !== 'mark') return message;
      if (message.kind === 'piece' || message.backlog) this.#parts.onTransfer(nowMs);
      const frame = this.#receiver.receive(message, nowMs);
      this.#scheduleAck();
      return frame === null ? [] : decodeServerFrame(frame);
    });
  }

  get #hasBacklog(): boolean {
    return this.#frames.length > 0 || this.#sender.unsentBytes > 0;
  }

  #acknowledged(ack: AckMessage, nowMs: number): [] {
    this.#sender.acknowledge(ack, nowMs);
    if (this.#isUploading) this.#parts.onTransfer(nowMs);
    this.#sendBacklog(nowMs);
    return [];
  }

  #sendBacklog(nowMs: number): void {
    while (this.#hasBacklog && this.#sender.prepare(nowMs)) {
      if (this.#sender.unsentBytes > 0) this.#sender.sendNextPiece(nowMs);
      else this.#sender.send(this.#frames.shift() as Uint8Array, nowMs);
    }
  }

  #scheduleAck(): void {
    if (this.#isAckScheduled) return;
    this.#isAckScheduled = true;
    this.#parts.host.endOfTurn(() => {
      this.#isAckScheduled = false;
      this.#parts.write(encodeFrame([this.#receiver.ack]));
    });
  }
}
