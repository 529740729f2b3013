import { errorCode, flag, frameType, initialWindowBytes, payloadBytesMax, uint32s } from './frames.ts';

const noBytes = Buffer.alloc(0);

/** Receives the events of a stream, never from inside one of the stream's methods. */
export interface Http2StreamListener {
  /** The chunk is never overwritten. */
  onData(chunk: Buffer): void;
  onInputEnd(): void;
  /** The response has gone to the socket, or the stream was reset. */
  onClose(): void;
}

/** A request and its response. Once the stream is closed, its methods do nothing. */
export interface Http2Stream {
  readonly headers: ReadonlyMap<string, string>;
  /** Without a listener, the request's body is discarded. */
  listener: Http2StreamListener | null;
  /** Sends a block from `encodeHeaders`. Call it once, before `write` and `end`. */
  respond(headers: Buffer): void;
  /** Queues bytes without a limit. `onWritten` is called when they have gone to the socket. */
  write(bytes: Buffer, onWritten?: () => void): void;
  end(trailers?: Buffer): void;
  /** A paused stream grants the client no more window, so at most 64 KiB more arrive. */
  setPaused(isPaused: boolean): void;
  /** Drops what has not been sent, and tells the client of an internal error. */
  reset(): void;
}

/** The connection, as its streams see it. */
export interface StreamOwner {
  /** The bytes of DATA that may be sent now. */
  readonly sendRoom: number;
  send(type: number, flags: number, streamId: number, payload: Buffer): void;
  sendHeaders(streamId: number, block: Buffer, isLast: boolean): void;
  /** Calls the stream's `flush` soon. */
  schedule(stream: ServerStream): void;
  /** `isReset`: the server has reset the stream, so the client's frames may still be in flight. */
  forget(stream: ServerStream, isReset: boolean): void;
}

interface Write {
  bytes: Buffer;
  readonly onWritten: (() => void) | undefined;
  next: Write | null;
}

export class ServerStream implements Http2Stream {
  readonly id: number;
  readonly headers: ReadonlyMap<string, string>;
  listener: Http2StreamListener | null = null;
  /** The bytes that the client accepts. It can be negative after the client lowers its initial window. */
  sendWindow: number;
  /** The owner has the stream in its list to flush. */
  isScheduled = false;
  readonly #owner: StreamOwner;
  #receiveWindow = initialWindowBytes;
  /** The number of body bytes still expected according to `content-length`, or null without that header. */
  #expectedBytes: number | null;
  #isPaused = false;
  #isInputEnded = false;
  /** `ending`: the response is complete, but not sent. `failing`: a reset is due. */
  #phase: 'open' | 'ending' | 'failing' | 'closed' = 'open';
  /** The parts of the response that are not sent yet. */
  #head: Buffer | null = null;
  #firstWrite: Write | null = null;
  #lastWrite: Write | null = null;
  #trailers: Buffer | null = null;

  constructor(owner: StreamOwner, { id, headers, sendWindow }: Pick<ServerStream, 'id' | 'headers' | 'sendWindow'>) {
    this.#owner = owner;
    this.id = id;
    this.headers = headers;
    this.sendWindow = sendWindow;
    const length = headers.get('content-length');
    this.#expectedBytes = length === undefined ? null : Number(length);
  }

  respond(headers: Buffer): void {
    if (this.#phase !== 'open') return;
    this.#head = headers;
    this.#owner.schedule(this);
  }

  write(bytes: Buffer, onWritten?: () => void): void {
    if (this.#phase !== 'open') return;
    const write = { bytes, onWritten, next: null };
    if (this.#lastWrite === null) this.#firstWrite = write;
    else this.#lastWrite.next = write;
    this.#lastWrite = write;
    this.#owner.schedule(this);
  }

  end(trailers?: Buffer): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'ending';
    this.#trailers = trailers ?? null;
    this.#owner.schedule(this);
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#grantWindow();
  }

  reset(): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'failing';
    this.#owner.schedule(this);
  }

  /** Takes a DATA frame of `frameBytes`, which include its padding. */
  receive(content: Buffer, frameBytes: number, isLast: boolean): void {
    if (this.#isInputEnded) return this.close(errorCode.streamClosed);
    this.#receiveWindow -= frameBytes;
    if (this.#receiveWindow < 0) return this.close(errorCode.flowControl);
    if (this.#expectedBytes !== null) {
      this.#expectedBytes -= content.length;
      if (isLast ? this.#expectedBytes !== 0 : this.#expectedBytes < 0) return this.close(errorCode.protocol);
    }
    this.#isInputEnded = isLast;
    if (content.length > 0) this.listener?.onData(content);
    if (isLast) this.listener?.onInputEnd();
    else this.#grantWindow();
  }

  endInput(): void {
    this.receive(noBytes, 0, true);
  }

  /**
   * Sends the headers and at most one frame's worth of data. Returns true if more data remains and the stream's own
   * window allows sending it.
   */
  flush(): boolean {
    if (this.#phase === 'failing') this.close(errorCode.internal);
    if (this.#phase === 'closed') return false;
    const head = this.#head;
    const isHeadLast = head !== null && this.#isComplete() && this.#trailers === null;
    this.#head = null;
    if (head !== null) this.#owner.sendHeaders(this.id, head, isHeadLast);
    this.#sendData();
    if (!this.#isComplete()) return this.#firstWrite !== null && this.sendWindow > 0;
    if (this.#trailers !== null) this.#owner.sendHeaders(this.id, this.#trailers, true);
    else if (!isHeadLast) this.#owner.send(frameType.data, flag.endStream, this.id, noBytes);
    // This reset tells a client that is still sending that the response is final (section 8.1).
    this.close(this.#isInputEnded ? null : errorCode.none);
    return false;
  }

  /** Sends a reset with `code`, unless that is null. */
  close(code: number | null): void {
    if (this.#phase === 'closed') return;
    const { listener } = this;
    this.#phase = 'closed';
    this.listener = this.#firstWrite = this.#lastWrite = null;
    if (code !== null) this.#owner.send(frameType.reset, 0, this.id, uint32s(code));
    this.#owner.forget(this, code !== null);
    listener?.onClose();
  }

  #isComplete(): boolean {
    return this.#phase === 'ending' && this.#firstWrite === null;
  }

  #sendData(): void {
    let room = Math.min(payloadBytesMax, this.sendWindow, this.#owner.sendRoom);
    for (let write = this.#firstWrite; write !== null && room > 0; write = this.#firstWrite) {
      const part = write.bytes.length <= room ? write.bytes : write.bytes.subarray(0, room);
      this.#owner.send(frameType.data, 0, this.id, part);
      this.sendWindow -= part.length;
      room -= part.length;
      if (part !== write.bytes) write.bytes = write.bytes.subarray(part.length);
      else {
        this.#firstWrite = write.next;
        if (write.next === null) this.#lastWrite = null;
        write.onWritten?.();
      }
    }
  }

  #grantWindow(): void {
    const used = initialWindowBytes - this.#receiveWindow;
    if (used < payloadBytesMax || this.#isPaused || this.#isInputEnded || this.#phase === 'closed') return;
    this.#receiveWindow = initialWindowBytes;
    this.#owner.send(frameType.windowUpdate, 0, this.id, uint32s(used));
  }
}
