import { connect, type Socket } from 'node:net';
import {
  encodeCall,
  encodeFrame,
  field,
  Fields,
  flag,
  frameReader,
  frameType,
  messageReader,
  preface,
} from './grpc-wire.ts';
import { prefix, type Instance, type Tally } from './workload.ts';

const streams = { range: 1, watch: 3 } as const;
/** Field numbers in etcd's messages. */
const request = { key: 1, rangeEnd: 2, create: 1, startRevision: 3 } as const;
const response = { header: 1, revision: 3, kvs: 2, created: 3, canceled: 4, cancelReason: 6, events: 11 } as const;
const event = { kv: 2, modRevision: 3, value: 5 } as const;

const interval = Buffer.concat([
  field(request.key, Buffer.from(prefix)),
  field(request.rangeEnd, Buffer.from(prefix.replace(/\/$/, '0'))),
]);
const rangeCall = encodeCall('/etcdserverpb.KV/Range', interval, { stream: streams.range, isUnary: true });
const settingsAck = encodeFrame({ type: frameType.settings, flags: flag.ack, stream: 0, payload: Buffer.alloc(0) });

/** Like etcd's Go client, it never repeats a call that a node has refused, and it resumes its watch when the connection breaks. */
export function joinEtcd(urls: readonly string[], tally: Tally): Promise<Instance> {
  return new Promise((resolve) => {
    const instance: Instance = new EtcdInstance(urls, tally, () => resolve(instance));
  });
}

class EtcdInstance implements Instance {
  readonly #untried: string[];
  readonly #tally: Tally;
  readonly #onJoined: () => void;
  readonly #onEvent: (value: string) => void;
  #socket: Socket;
  /** The instance has seen everything up to this revision; null until it has loaded the prefix. */
  #revision: number | null = null;
  #isClosed = false;

  constructor(urls: readonly string[], tally: Tally, onJoined: () => void) {
    this.#untried = [...urls];
    this.#tally = tally;
    this.#onJoined = onJoined;
    this.#onEvent = tally.watcher();
    this.#socket = this.#connect();
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  #connect(): Socket {
    const { hostname, port } = new URL(this.#untried.shift() as string);
    const socket = connect({ host: hostname, port: Number(port), noDelay: true });
    const readRange = messageReader((message) => this.#onRange(message));
    const readWatch = messageReader((message) => this.#onWatch(message));
    const read = frameReader(({ type, flags, stream, payload }) => {
      const isEnd = type === frameType.reset || (type === frameType.headers && (flags & flag.endStream) !== 0);
      if (type === frameType.data) (stream === streams.range ? readRange : readWatch)(payload);
      else if (type === frameType.settings && (flags & flag.ack) === 0) socket.write(settingsAck);
      else if (type === frameType.ping) socket.write(encodeFrame({ type, flags: flag.ack, stream, payload }));
      else if (isEnd && (stream === streams.watch || this.#revision === null))
        this.#fail(`a call failed: ${payload.toString('latin1').replaceAll(/[^ -~]+/g, ' ')}`);
    });
    socket.on('data', read).on('error', () => {});
    socket.on('close', () => this.#onDisconnected());
    socket.write(Buffer.concat([preface, this.#revision === null ? rangeCall : watchCall(this.#revision)]));
    return socket;
  }

  #onDisconnected(): void {
    if (this.#isClosed) return;
    if (this.#revision === null) this.#fail('the connection ended before the first response');
    else if (this.#untried.length === 0) this.#fail('the connections to all nodes ended');
    else this.#socket = this.#connect();
  }

  #onRange(message: Fields): void {
    this.#tally.loaded(message.repeated(response.kvs).length);
    this.#revision = message.message(response.header).integer(response.revision);
    this.#socket.write(watchCall(this.#revision));
  }

  #onWatch(message: Fields): void {
    if (message.integer(response.canceled) === 1)
      return this.#fail(`a watch was canceled: ${message.bytes(response.cancelReason).toString()}`);
    if (message.integer(response.created) === 1) this.#onJoined();
    for (const bytes of message.repeated(response.events)) {
      const kv = new Fields(bytes).message(event.kv);
      this.#revision = kv.integer(event.modRevision);
      this.#onEvent(kv.bytes(event.value).toString());
    }
  }

  #fail(text: string): void {
    this.#tally.fail(text);
    this.close();
    this.#onJoined();
  }
}

function watchCall(after: number): Buffer {
  const create = field(request.create, Buffer.concat([interval, field(request.startRevision, after + 1)]));
  return encodeCall('/etcdserverpb.Watch/Watch', create, { stream: streams.watch, isUnary: false });
}
