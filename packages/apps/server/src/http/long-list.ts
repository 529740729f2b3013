import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FastifyReply } from 'fastify';

/** A longer response is sent in chunks of this many characters, one for each turn of the event loop. */
const chunkLength = 128 * 1_024;

type Chunks = Generator<string, string, undefined>;

/** A response body whose list `Name` can be produced item by item. */
export type WithLongList<Body extends Record<Name, readonly unknown[]>, Name extends string> = Omit<Body, Name> &
  Record<Name, Iterable<Body[Name][number]>>;

/** Sends `body` as JSON without holding its text in memory. Escapes can make that text twelve times as large as the values. */
export function sendLongList<Name extends string>(
  reply: FastifyReply,
  body: Readonly<Record<NoInfer<Name>, Iterable<unknown>>>,
  name: Name,
): FastifyReply {
  const chunks = chunksOf(JSON.stringify({ ...body, [name]: undefined }), name, body[name]);
  const first = chunks.next();
  const payload = first.done === true ? first.value : Readable.from(paced(first.value, chunks), { objectMode: false });
  return reply.type('application/json; charset=utf-8').send(payload);
}

/** `fields` is the JSON text of a non-empty object. The last chunk is the generator's return value. */
function* chunksOf(fields: string, name: string, items: Iterable<unknown>): Chunks {
  let chunk = `${fields.slice(0, -1)},"${name}":[`;
  let separator = '';
  for (const item of items) {
    if (chunk.length >= chunkLength) {
      yield chunk;
      chunk = '';
    }
    chunk += separator + JSON.stringify(item);
    separator = ',';
  }
  return `${chunk}]}`;
}

async function* paced(first: string, rest: Chunks): AsyncGenerator<string, void, undefined> {
  yield first;
  for (let isDone = false; !isDone;) {
    await nextTurn();
    const { value, done = false } = rest.next();
    isDone = done;
    yield value;
  }
}
