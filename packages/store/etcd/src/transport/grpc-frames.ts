import { encodingOf, hasSameFields, isSharedList, lastMessageBytesMax, lastMessageOf } from '@skerry/api';
import type { Method } from '../codec/schema.ts';
import { MessageReader, newWriter } from '../codec/wire.ts';
import { EtcdError, refusal } from '../errors.ts';
import { ByteQueue } from './byte-queue.ts';
import type { RequestReader } from './call.ts';

/** A gRPC message begins with a compression flag and its length in four bytes. */
const prefixBytes = 5;

export class GrpcRequestReader<Request> implements RequestReader {
  readonly #method: Pick<Method<Request, never>, 'decode' | 'request'>;
  readonly #messageBytesMax: number;
  readonly #queue = new ByteQueue();

  constructor(method: Pick<Method<Request, never>, 'decode' | 'request'>, messageBytesMax: number) {
    this.#method = method;
    this.#messageBytesMax = messageBytesMax;
  }

  get bufferedBytes(): number {
    return this.#queue.length;
  }

  push(chunk: Buffer): void {
    this.#queue.push(chunk);
  }

  next(): Request | null {
    const queue = this.#queue;
    if (queue.length < prefixBytes) return null;
    if (queue.buffer[queue.start] !== 0)
      throw refusal('UNIMPLEMENTED', 'compressed gRPC messages are not supported; turn off compression in the client');
    const length = queue.buffer.readUInt32BE(queue.start + 1);
    if (length > this.#messageBytesMax)
      throw new EtcdError(
        'RESOURCE_EXHAUSTED',
        `grpc: received message larger than max (${length} vs. ${this.#messageBytesMax})`,
      );
    if (queue.length < prefixBytes + length) return null;
    const start = queue.start + prefixBytes;
    queue.start = start + length;
    try {
      return this.#method.decode(new MessageReader(queue.buffer, start, start + length));
    } catch (error) {
      throw refusal('INVALID_ARGUMENT', `invalid ${this.#method.request}: ${(error as Error).message}`);
    }
  }
}

/** The lists that a response can share with those of other calls. */
interface Lists {
  readonly kvs?: readonly unknown[] | undefined;
  readonly events?: readonly unknown[] | undefined;
}

/** A response with its prefix, in pieces. A shared list is encoded once, and comes last: the fields of a message can have any order. */
export function grpcFrame<Response>(
  { encode }: Pick<Method<never, Response>, 'encode'>,
  response: Response,
): readonly Buffer[] {
  const { kvs, events } = response as Lists;
  const items = kvs ?? events;
  if (items === undefined || !isSharedList(items)) return [withPrefix(encode, response, 0)];
  const last = lastMessageOf<object, readonly Buffer[]>(items, 'grpc frame');
  if (last.input === null || !hasSameFields(last.input, response as object)) {
    last.input = response as object;
    last.message = aroundSharedList(encode, response, kvs === undefined ? 'events' : 'kvs');
  }
  return last.message as readonly Buffer[];
}

type Encode<Response> = Method<never, Response>['encode'];

function aroundSharedList<Response>(encode: Encode<Response>, response: Response, name: keyof Lists): Buffer[] {
  const items = (response as Lists)[name] as readonly unknown[];
  const list = encodingOf(items, 'grpc', () => encode(newWriter(), { [name]: items } as Response).finish() as Buffer);
  const pieces = [withPrefix(encode, { ...response, [name]: undefined }, list.length), list];
  return list.length < lastMessageBytesMax ? [Buffer.concat(pieces)] : pieces;
}

function withPrefix<Response>(encode: Encode<Response>, response: Response, followingBytes: number): Buffer {
  const frame = encode(newWriter().bool(false).fixed32(0), response).finish(true) as Buffer;
  frame.writeUInt32BE(frame.length + followingBytes - prefixBytes, 1);
  return frame;
}
