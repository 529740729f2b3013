import { tokenRoomBytes } from '../header-limit.ts';
import { errorCode, Http2Error } from './frames.ts';
import { decodeHuffman } from './huffman.ts';

// Header compression, RFC 7541.

export interface Field {
  readonly name: string;
  readonly value: string;
  /** Checked once, because most fields come from a table. */
  readonly hasValidCharacters: boolean;
}

/**
 * The limit on a request's headers. It applies both to their decoded size, as the protocol counts it, and to their
 * compressed size.
 */
export const headerBytesMax: number = 16_384 + tokenRoomBytes;
/** The size of the dynamic table, which is the protocol's default. */
const tableBytesMax = 4_096;

/** The static table of RFC 7541, appendix A. */
const staticTable: readonly Field[] =
  `:authority|:method=GET|:method=POST|:path=/|:path=/index.html|:scheme=http|:scheme=https|
  :status=200|:status=204|:status=206|:status=304|:status=400|:status=404|:status=500|accept-charset|accept-encoding=gzip, deflate|
  accept-language|accept-ranges|accept|access-control-allow-origin|age|allow|authorization|cache-control|content-disposition|
  content-encoding|content-language|content-length|content-location|content-range|content-type|cookie|date|etag|expect|expires|from|
  host|if-match|if-modified-since|if-none-match|if-range|if-unmodified-since|last-modified|link|location|max-forwards|
  proxy-authenticate|proxy-authorization|range|referer|refresh|retry-after|server|set-cookie|strict-transport-security|
  transfer-encoding|user-agent|vary|via|www-authenticate`
    .split(/\|\s*/)
    .map((entry) => entry.split('='))
    .map(([name = '', value = '']) => fieldOf(name, value));

function fieldOf(name: string, value: string): Field {
  return {
    name,
    value,
    hasValidCharacters: /^:?[!-9;-@[-~]+$/.test(name) && !/[\r\n]/.test(value) && !value.includes('\0'),
  };
}

function sizeOf({ name, value }: Field): number {
  return name.length + value.length + 32;
}

/** Decodes the header blocks of one connection, which must arrive in order. After an error, its state is unusable. */
export class HeaderDecoder {
  /** The dynamic table, oldest first. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #capacity = tableBytesMax;
  #block: Buffer = Buffer.alloc(0);
  #at = 0;

  decode(block: Buffer): Field[] {
    this.#block = block;
    this.#at = 0;
    const fields: Field[] = [];
    let bytes = 0;
    while (this.#at < block.length) {
      const first = block[this.#at] as number;
      if ((first & 0xe0) === 0x20) {
        if (fields.length > 0) throw invalid('the size of the header table changes inside a block');
        this.#resize(this.#integer(5));
      } else {
        const field = first >= 0x80 ? this.#fieldAt(this.#integer(7)) : this.#literal(first >= 0x40);
        bytes += sizeOf(field);
        if (bytes > headerBytesMax) throw headersTooLarge();
        fields.push(field);
      }
    }
    return fields;
  }

  #fieldAt(index: number): Field {
    const field = index <= staticTable.length ? staticTable[index - 1] : this.#table.at(staticTable.length - index);
    if (field === undefined) throw invalid(`there is no header with the index ${index}`);
    return field;
  }

  #literal(isIndexed: boolean): Field {
    const index = this.#integer(isIndexed ? 6 : 4);
    const field = fieldOf(index === 0 ? this.#string() : this.#fieldAt(index).name, this.#string());
    if (isIndexed) {
      this.#table.push(field);
      this.#tableBytes += sizeOf(field);
      this.#resize(this.#capacity);
    }
    return field;
  }

  #resize(capacity: number): void {
    if (capacity > tableBytesMax) throw invalid(`the header table cannot hold ${capacity} bytes`);
    this.#capacity = capacity;
    while (this.#tableBytes > capacity) this.#tableBytes -= sizeOf(this.#table.shift() as Field);
  }

  #string(): string {
    const isHuffman = (this.#block[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(7);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#block.length) throw invalid('a header is truncated');
    return isHuffman ? decodeHuffman(this.#block, start, this.#at) : this.#block.toString('latin1', start, this.#at);
  }

  #integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw invalid('an integer in a header is too large');
  }

  #byte(): number {
    const byte = this.#block[this.#at++];
    if (byte === undefined) throw invalid('a header is truncated');
    return byte;
  }
}

function invalid(message: string): Http2Error {
  return new Http2Error(errorCode.compression, message);
}

export function headersTooLarge(): Http2Error {
  return new Http2Error(errorCode.enhanceYourCalm, `the headers exceed ${headerBytesMax} bytes`);
}

/** Sets the size of the client's table to 0. A block must begin with it after the client has changed that size. */
export const emptyTableUpdate: Buffer = Buffer.of(0x20);

/** A header block that uses no dynamic table, so it can be kept and sent on any connection. Names are in lower case. */
export function encodeHeaders(headers: Readonly<Record<string, string | number>>): Buffer {
  const parts = Object.entries(headers).flatMap(([name, given]) => {
    const value = String(given);
    const index = staticTable.findIndex((field) => field.name === name && field.value === value);
    return index >= 0 ? [Buffer.of(0x80 | (index + 1))] : [Buffer.of(0), ...encodeString(name), ...encodeString(value)];
  });
  return Buffer.concat(parts);
}

function encodeString(text: string): Buffer[] {
  const prefix = [Math.min(text.length, 0x7f)];
  if (text.length >= 0x7f) {
    let rest = text.length - 0x7f;
    for (; rest >= 0x80; rest >>= 7) prefix.push((rest & 0x7f) | 0x80);
    prefix.push(rest);
  }
  return [Buffer.from(prefix), Buffer.from(text, 'latin1')];
}
