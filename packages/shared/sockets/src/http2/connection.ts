import type { Duplex } from 'node:stream';
import { NumberTable } from '@skerry/base';
import { writeNow } from '../write-now.ts';
import {
  checkFrame,
  contentOf,
  decodeFrame,
  encodeFrames,
  errorCode,
  flag,
  frameHeaderBytes,
  frameType,
  Http2Error,
  initialWindowBytes,
  payloadBytesMax,
  preface,
  uint32s,
  violation,
  windowBytesMax,
  type Frame,
} from './frames.ts';
import { emptyTableUpdate, HeaderDecoder, headerBytesMax, headersTooLarge } from './hpack.ts';
import { areTrailers, requestHeadersOf } from './request-headers.ts';
import { decodeClientSettings, encodeServerSettings } from './settings.ts';
import { ServerStream, type Http2Stream, type StreamOwner } from './stream.ts';

/** Large enough never to limit a client. The windows of the streams bound what is buffered. */
const receiveWindowBytes = 16 * 1_024 * 1_024;
/** No DATA is added while the socket holds this many unsent bytes. */
const unsentDataBytesMax = 256 * 1_024;
/**
 * The connection stops reading while the socket holds this many unsent bytes. That bounds the control frames, which are
 * sent only in response to the client's frames.
 */
const unsentBytesMax = 1_024 * 1_024;
/**
 * After this much work, the connection waits for the next turn of the event loop, so that no flood of frames delays other clients.
 * A frame counts 1, plus 1 for every 256 bytes, header field or affected stream.
 */
const workPerTurnMax = 4_096;
/** The limit on CONTINUATION frames in one header block. */
const continuationsMax = 32;
/** How long a client may take to read the last frames and close its side. */
const lingerMs = 1_000;
/** The first GOAWAY of a shutdown names this stream, so that it refuses no request that is in flight (section 6.8). */
const streamIdMax = 2 ** 31 - 1;
/** The client acknowledges this PING after it has read the first GOAWAY, and after the last stream that it opens. */
const shutdownPing = Buffer.from('shutdown');
const shutdownPingMsMax = 1_000;
/**
 * Go's gRPC client follows every DATA frame with this PING, unless one is outstanding, to estimate the bandwidth. Acknowledging it at once
 * triples the system calls for a watch event. The estimate can only grow in a larger transfer, so the acknowledgement waits for one.
 */
const bandwidthPing = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);
const bandwidthPingMsMax = 5_000;
const transferBytesMin = 32 * 1_024;
const noBytes = Buffer.alloc(0);

export interface Http2ConnectionOptions {
  readonly streamsMax: number;
  /** The bytes that were already read from the socket. */
  readonly head?: Buffer | undefined;
  readonly onStream: (stream: Http2Stream) => void;
  /** Receives an exception of a listener. The connection then closes. */
  readonly onDefect: (error: unknown) => void;
}

/**
 * The server side of an HTTP/2 connection (RFC 9113), without server push and priorities. All frames of one event-loop
 * iteration are sent in one write. The package's README explains why this replaces `node:http2`.
 */
export class Http2Connection implements StreamOwner {
  static readonly #due: Http2Connection[] = [];
  readonly #socket: Duplex;
  readonly #options: Http2ConnectionOptions;
  readonly #streams = new NumberTable<ServerStream>();
  readonly #decoder = new HeaderDecoder();
  /** `announced`: the first GOAWAY is sent, and streams are still accepted. `draining`: only the open streams may finish. */
  #phase: 'open' | 'announced' | 'draining' | 'closed' = 'open';
  /** Received bytes that are not handled yet. */
  #input: Buffer = noBytes;
  #hasPreface = false;
  /** A HEADERS frame whose block continues in further frames, with the content so far. */
  #unfinished: Frame | null = null;
  #continuationCount = 0;
  #lastStreamId = 0;
  /** The stream that the last GOAWAY named. The client retries higher ones elsewhere, so this never rises. */
  #goAwayStreamId = streamIdMax;
  /** The last stream that closed after the client had ended or reset it. No DATA can be in flight on it. */
  #finishedStreamId = 0;
  /** Bytes of DATA since the last update of the connection's window. */
  #receivedBytes = 0;
  #sendWindow = initialWindowBytes;
  #initialSendWindow = initialWindowBytes;
  #owesTableUpdate = false;
  #output: Frame[] = [];
  #outputBytes = 0;
  /** The streams that have data to send, in round-robin order. */
  #scheduled: ServerStream[] = [];
  #isFlushDue = false;
  /** The DATA sent since the last acknowledgement of a PING. */
  #dataBytes = 0;
  /** Runs while the acknowledgement of {@link bandwidthPing} waits. */
  #pingTimer: NodeJS.Timeout | null = null;
  /** The work done since the connection last yielded to the event loop. See {@link workPerTurnMax}. */
  #work = 0;
  #isYielding = false;

  /** Reads from the start of the client's preface. */
  constructor(socket: Duplex, options: Http2ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#isFlushDue = options.head !== undefined;
    this.send(frameType.settings, 0, 0, encodeServerSettings(options.streamsMax));
    this.send(frameType.windowUpdate, 0, 0, uint32s(receiveWindowBytes - initialWindowBytes));
    socket.on('data', (chunk: Buffer) => this.#onChunk(chunk));
    socket.on('drain', () => this.#flushSoon());
    socket.on('error', () => socket.destroy());
    socket.on('end', () => this.#end());
    socket.on('close', () => this.#end());
    socket.resume();
    if (options.head !== undefined) this.#onChunk(options.head);
  }

  /** Tells the client to open no more streams, and closes when those that it has opened have ended. */
  close(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'announced';
    this.#goAway(streamIdMax, errorCode.none);
    this.send(frameType.ping, 0, 0, shutdownPing);
    setTimeout(() => this.#refuseNewStreams(), shutdownPingMsMax).unref();
  }

  get acceptsStreams(): boolean {
    return this.#phase === 'open' || this.#phase === 'announced';
  }

  get sendRoom(): number {
    return Math.min(this.#sendWindow, unsentDataBytesMax - this.#socket.writableLength - this.#outputBytes);
  }

  send(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (type === frameType.data) {
      this.#sendWindow -= payload.length;
      if ((this.#dataBytes += payload.length) >= transferBytesMin) this.#acknowledgeHeldPing();
    }
    this.#output.push({ type, flags, streamId, payload });
    this.#outputBytes += frameHeaderBytes + payload.length;
    this.#flushSoon();
  }

  sendHeaders(streamId: number, block: Buffer, isLast: boolean): void {
    let rest = this.#owesTableUpdate ? Buffer.concat([emptyTableUpdate, block]) : block;
    this.#owesTableUpdate = false;
    let type: number = frameType.headers;
    let flags = isLast ? flag.endStream : 0;
    for (; rest.length > payloadBytesMax; rest = rest.subarray(payloadBytesMax)) {
      this.send(type, flags, streamId, rest.subarray(0, payloadBytesMax));
      [type, flags] = [frameType.continuation, 0];
    }
    this.send(type, flags | flag.endHeaders, streamId, rest);
  }

  schedule(stream: ServerStream): void {
    if (!stream.isScheduled) this.#scheduled.push(stream);
    stream.isScheduled = true;
    this.#flushSoon();
  }

  forget(stream: ServerStream, isReset: boolean): void {
    this.#streams.delete(stream.id);
    if (!isReset) this.#finishedStreamId = stream.id;
    this.#flushSoon();
  }

  #refuseNewStreams(): void {
    if (this.#phase !== 'announced') return;
    this.#phase = 'draining';
    this.#goAway(this.#lastStreamId, errorCode.none);
  }

  #goAway(lastStreamId: number, code: number, reason = ''): void {
    this.#goAwayStreamId = Math.min(this.#goAwayStreamId, lastStreamId);
    this.send(frameType.goAway, 0, 0, Buffer.concat([uint32s(this.#goAwayStreamId, code), Buffer.from(reason)]));
  }

  /** Processes a chunk and sends the resulting frames immediately, which avoids scheduling a callback. */
  #onChunk(chunk: Buffer): void {
    this.#isFlushDue = true;
    this.#guard(() => {
      this.#read(chunk);
      this.#flush();
    });
  }

  #read(chunk: Buffer): void {
    if (this.#phase === 'closed') return;
    const input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
    let at = 0;
    if (!this.#hasPreface && input.length >= preface.length) {
      if (!preface.equals(input.subarray(0, preface.length))) throw violation('the preface is invalid');
      this.#hasPreface = true;
      at = preface.length;
    }
    while (this.#hasPreface && this.#work < workPerTurnMax) {
      const frame = decodeFrame(input, at);
      if (frame === null) break;
      at += frameHeaderBytes + frame.payload.length;
      this.#work += 1 + (frame.payload.length >> 8);
      this.#receive(frame);
    }
    this.#input = at === input.length ? noBytes : input.subarray(at);
    if (this.#work >= workPerTurnMax && !this.#isYielding) this.#yield();
    this.#regulateInput();
  }

  #yield(): void {
    this.#isYielding = true;
    setImmediate(() => {
      this.#isYielding = false;
      this.#work = 0;
      this.#guard(() => this.#read(noBytes));
    });
  }

  #receive(frame: Frame): void {
    checkFrame(frame);
    if (this.#unfinished !== null) return this.#continueHeaders(this.#unfinished, frame);
    switch (frame.type) {
      case frameType.data:
        return this.#onData(frame);
      case frameType.headers:
        this.#continuationCount = 0;
        return this.#onHeaders(frame, contentOf(frame));
      case frameType.reset:
        return this.#streamOf(frame)?.close(null);
      case frameType.settings:
        return this.#onSettings(frame);
      case frameType.ping:
        if ((frame.flags & flag.ack) === 0) this.#onPing(frame.payload);
        else if (frame.payload.equals(shutdownPing)) this.#refuseNewStreams();
        return;
      case frameType.windowUpdate:
        return this.#onWindowUpdate(frame);
      case frameType.pushPromise:
      case frameType.continuation:
        throw violation(`a frame of type ${frame.type} is unexpected`);
      default:
      // PRIORITY is only advice, a client closes the connection itself after GOAWAY, and unknown types must be ignored.
    }
  }

  #onPing(payload: Buffer): void {
    this.#acknowledgeHeldPing();
    if (this.#dataBytes < transferBytesMin && payload.equals(bandwidthPing))
      this.#pingTimer = setTimeout(() => this.#acknowledgeHeldPing(), bandwidthPingMsMax).unref();
    else this.#acknowledgePing(payload);
  }

  #acknowledgeHeldPing(): void {
    if (this.#pingTimer === null) return;
    clearTimeout(this.#pingTimer);
    this.#pingTimer = null;
    this.#acknowledgePing(bandwidthPing);
  }

  #acknowledgePing(payload: Buffer): void {
    this.#dataBytes = 0;
    this.send(frameType.ping, flag.ack, 0, payload);
  }

  /** Undefined if the stream has closed, which the client may not know yet. */
  #streamOf({ streamId }: Frame): ServerStream | undefined {
    if (streamId % 2 === 0 || streamId > this.#lastStreamId) throw violation(`stream ${streamId} was never opened`);
    return this.#streams.get(streamId);
  }

  #onData(frame: Frame): void {
    const content = contentOf(frame);
    const stream = this.#streamOf(frame);
    // Discard a frame that was in flight when the server reset the stream (section 5.1). Sending a second reset would
    // make nginx fail its next call.
    if (stream !== undefined) stream.receive(content, frame.payload.length, (frame.flags & flag.endStream) !== 0);
    else if (frame.streamId === this.#finishedStreamId) {
      this.#finishedStreamId = 0;
      this.#reset(frame.streamId, errorCode.streamClosed);
    }
    this.#receivedBytes += frame.payload.length;
    if (this.#receivedBytes < receiveWindowBytes / 2) return;
    this.send(frameType.windowUpdate, 0, 0, uint32s(this.#receivedBytes));
    this.#receivedBytes = 0;
  }

  #continueHeaders(first: Frame, { type, flags, streamId, payload }: Frame): void {
    if (type !== frameType.continuation || streamId !== first.streamId)
      throw violation('a header block is interrupted');
    if (first.payload.length + payload.length > headerBytesMax || ++this.#continuationCount > continuationsMax)
      throw headersTooLarge();
    this.#unfinished = null;
    this.#onHeaders(
      { ...first, flags: first.flags | (flags & flag.endHeaders) },
      Buffer.concat([first.payload, payload]),
    );
  }

  #onHeaders(frame: Frame, block: Buffer): void {
    if ((frame.flags & flag.endHeaders) === 0) {
      this.#unfinished = { ...frame, payload: block };
      return;
    }
    // Every block changes the decoder's table, even that of a stream that is refused.
    const fields = this.#decoder.decode(block);
    this.#work += fields.length;
    const id = frame.streamId;
    const isLast = (frame.flags & flag.endStream) !== 0;
    if (id <= this.#lastStreamId || id % 2 === 0) {
      const stream = this.#streamOf(frame);
      if (!isLast || !areTrailers(fields)) throw violation(`stream ${id} cannot be opened again`);
      return stream?.endInput();
    }
    this.#lastStreamId = id;
    if (!this.acceptsStreams || this.#streams.size >= this.#options.streamsMax)
      return this.#reset(id, errorCode.refusedStream);
    const headers = requestHeadersOf(fields);
    if (headers === null) return this.#reset(id, errorCode.protocol);
    const stream = new ServerStream(this, { id, headers, sendWindow: this.#initialSendWindow });
    this.#streams.set(id, stream);
    this.#options.onStream(stream);
    if (isLast) stream.endInput();
  }

  #reset(streamId: number, code: number): void {
    this.send(frameType.reset, 0, streamId, uint32s(code));
  }

  #onSettings({ flags, payload }: Frame): void {
    if ((flags & flag.ack) !== 0) return;
    const { hasHeaderTableSize, initialWindow } = decodeClientSettings(payload);
    this.#owesTableUpdate ||= hasHeaderTableSize;
    this.send(frameType.settings, flag.ack, 0, noBytes);
    if (initialWindow === null) return;
    const change = initialWindow - this.#initialSendWindow;
    this.#initialSendWindow = initialWindow;
    this.#work += this.#streams.size;
    for (const [, stream] of this.#streams.entries()) this.#widen(stream, change);
  }

  #onWindowUpdate(frame: Frame): void {
    const increment = frame.payload.readUInt32BE(0) & windowBytesMax;
    if (increment === 0) throw violation('a window update is 0');
    if (frame.streamId === 0) {
      this.#sendWindow += increment;
      if (this.#sendWindow > windowBytesMax) throw new Http2Error(errorCode.flowControl, 'the window is too large');
      this.#flushSoon();
    } else {
      const stream = this.#streamOf(frame);
      if (stream !== undefined) this.#widen(stream, increment);
    }
  }

  #widen(stream: ServerStream, bytes: number): void {
    stream.sendWindow += bytes;
    if (stream.sendWindow > windowBytesMax) stream.close(errorCode.flowControl);
    else this.schedule(stream);
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    if (Http2Connection.#due.push(this) === 1) process.nextTick(Http2Connection.#flushDue);
  }

  /** One callback flushes all connections, because a single change can notify thousands of watchers. */
  static #flushDue(this: void): void {
    for (const connection of Http2Connection.#due.splice(0)) connection.#guard(connection.#flush);
  }

  readonly #flush = (): void => {
    if (this.#phase === 'closed') return;
    // Each round gives every stream one frame, so that a large response does not hold back the others.
    do {
      const round = this.#scheduled;
      const passed: ServerStream[] = [];
      const served: ServerStream[] = [];
      this.#scheduled = [];
      for (const stream of round) {
        const hadRoom = this.sendRoom > 0;
        stream.isScheduled = false;
        if (stream.flush()) (hadRoom ? served : passed).push(stream);
      }
      for (const stream of passed) this.schedule(stream);
      for (const stream of served) this.schedule(stream);
    } while (this.#scheduled.length > 0 && this.sendRoom > 0);
    this.#writeOutput();
    this.#isFlushDue = false;
    if (this.#phase === 'draining' && this.#streams.size === 0) return this.#end();
    // A socket that accepted all bytes immediately emits no `drain` event, so schedule the next flush here.
    if (this.#scheduled.length > 0 && this.sendRoom > 0) setImmediate(() => this.#flushSoon());
    this.#regulateInput();
  };

  #writeOutput(): void {
    if (this.#output.length === 0) return;
    if (this.#socket.writable) writeNow(this.#socket, encodeFrames(this.#output));
    this.#output = [];
    this.#outputBytes = 0;
  }

  #regulateInput(): void {
    if (this.#isYielding || this.#socket.writableLength + this.#outputBytes > unsentBytesMax) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#socket.resume();
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      const known = error instanceof Http2Error ? error : new Http2Error(errorCode.internal, 'internal error');
      if (known !== error) this.#options.onDefect(error);
      this.#goAway(this.#lastStreamId, known.code, known.message);
      this.#end();
    }
  }

  #end(): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closed';
    clearTimeout(this.#pingTimer ?? undefined);
    this.#writeOutput();
    const socket = this.#socket;
    if (!socket.destroyed) {
      // Closing with unread input would reset the connection, and the client could lose the last frames.
      socket.end().resume();
      setTimeout(() => socket.destroy(), lingerMs).unref();
    }
    for (const [, stream] of this.#streams.entries()) this.#guard(() => stream.close(null));
  }
}
