import { EventEmitter, once } from 'node:events';
import {
  connect,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type SecureClientSessionOptions,
} from 'node:http2';
import { methods } from '../generated/rpc.ts';
import { decodePlain, encodePlain, framed, type Plain } from './reflection.ts';

export type MethodName = keyof typeof methods;

export interface Ending {
  /** The gRPC status, or -1 if the stream was reset without one. */
  readonly code: number;
  readonly message: string;
  readonly detail: string;
  readonly responses: readonly Plain[];
}

/** One gRPC call. */
export class TestCall {
  readonly stream: ClientHttp2Stream;
  readonly responses: Plain[] = [];
  readonly ended: Promise<Ending>;
  readonly #name: MethodName;
  readonly #events = new EventEmitter();
  #bytes = Buffer.alloc(0);
  #isEnded = false;

  constructor(stream: ClientHttp2Stream, name: MethodName) {
    this.stream = stream;
    this.#name = name;
    this.ended = new Promise((resolve) => {
      let fields: IncomingHttpHeaders = {};
      const keep = (received: IncomingHttpHeaders): void => void (fields = received);
      const end = (): void => {
        const [message = '', detail = ''] = [fields['grpc-message'], fields['skerry-detail']].map((text = '') =>
          decodeURIComponent(String(text)),
        );
        resolve({ code: Number(fields['grpc-status'] ?? -1), message, detail, responses: this.responses });
        this.#isEnded = true;
        this.#events.emit('change');
      };
      stream.on('response', keep).on('trailers', keep).on('end', end).on('close', end).on('error', end);
    });
    stream.on('data', (chunk: Buffer) => this.#take(chunk));
  }

  send(request: Plain): this {
    this.stream.write(framed(encodePlain(methods[this.#name].request, request)));
    return this;
  }

  /** Resolves to the responses once there are `count` of them. */
  async received(count: number): Promise<Plain[]> {
    while (this.responses.length < count) {
      if (this.#isEnded) throw new Error(`the call ended early: ${JSON.stringify(await this.ended)}`);
      await once(this.#events, 'change');
    }
    return this.responses;
  }

  #take(chunk: Buffer): void {
    this.#bytes = Buffer.concat([this.#bytes, chunk]);
    while (this.#bytes.length >= 5 && this.#bytes.length >= 5 + this.#bytes.readUInt32BE(1)) {
      const end = 5 + this.#bytes.readUInt32BE(1);
      this.responses.push(decodePlain(methods[this.#name].response, this.#bytes.subarray(5, end)));
      this.#bytes = this.#bytes.subarray(end);
    }
    this.#events.emit('change');
  }
}

/** A gRPC client that can send anything. */
export class GrpcClient {
  readonly session: ClientHttp2Session;

  constructor(url: string, options: SecureClientSessionOptions = {}) {
    this.session = connect(url, { maxSessionMemory: 1_024, ...options }).on('error', () => {});
  }

  open(name: MethodName, headers: OutgoingHttpHeaders = {}): TestCall {
    const fixed = {
      ':method': 'POST',
      ':path': methods[name].path,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    return new TestCall(this.session.request({ ...fixed, ...headers }), name);
  }

  /** Sends one request, and waits until the call ends. */
  call(name: MethodName, request: Plain, headers: OutgoingHttpHeaders = {}): Promise<Ending> {
    const call = this.open(name, headers).send(request);
    call.stream.end();
    return call.ended;
  }

  /** Resolves once the server has read everything that was sent before. */
  async ping(): Promise<void> {
    if (this.session.connecting) await once(this.session, 'connect');
    // A ping overtakes frames that are still queued, so the second one is the barrier.
    for (let round = 0; round < 2; round++)
      await new Promise<void>(
        (resolve, reject) => void this.session.ping((error) => (error ? reject(error) : resolve())),
      );
  }

  close(): void {
    // Node 20 can loop forever if a stream is reset while it handles a frame, which is where a test's promises resume.
    setImmediate(() => this.session.destroy());
  }
}
