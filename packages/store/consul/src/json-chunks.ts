import { formOf, isSharedList, type CountBytes } from '@skerry/api';
import type { ListJson } from './endpoint.ts';
import { jsonPieces, type Json } from './json-output.ts';

/** A longer text is made and sent in chunks of about this size. */
export const chunkLength: number = 128 * 1_024;

/** The last chunk is the return value. */
export type Chunks = Iterator<Buffer, Buffer, undefined>;

export function* jsonChunks(json: Json, isPretty: boolean): Chunks {
  let chunk = '';
  for (const piece of jsonPieces(json, isPretty)) {
    if (chunk.length >= chunkLength) {
      yield Buffer.from(chunk);
      chunk = '';
    }
    chunk += piece;
  }
  return Buffer.from(chunk);
}

export function listChunks(list: ListJson, isPretty: boolean): Chunks {
  const make = (): Chunks => jsonChunks(list.toJson(), isPretty);
  if (!isSharedList(list.entries)) return make();
  return formOf(list.entries, `consul ${isPretty} ${list.form}`, (count) => new SharedChunks(make(), count)).read();
}

/** Each chunk is made for the first response that reaches it, and kept for the others. */
class SharedChunks {
  readonly #source: Chunks;
  readonly #count: CountBytes;
  readonly #made: IteratorResult<Buffer, Buffer>[] = [];

  constructor(source: Chunks, count: CountBytes) {
    this.#source = source;
    this.#count = count;
  }

  read(): Chunks {
    let at = 0;
    return { next: () => this.#made[at++] ?? this.#make() };
  }

  #make(): IteratorResult<Buffer, Buffer> {
    const chunk = this.#source.next();
    this.#made.push(chunk);
    this.#count(chunk.value.length);
    return chunk;
  }
}
