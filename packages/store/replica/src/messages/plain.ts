import { ByteReader, ByteWriter, DecodeError } from '@skerry/base';

/*
 * A self-describing encoding of JSON-like values and byte arrays, for the requests and responses that nodes of one
 * region forward to each other. The peer is trusted to send the right shape. Field names are encoded too, so renaming a
 * field changes the peer protocol.
 */

const tags = { null: 0, false: 1, true: 2, count: 3, number: 4, text: 5, bytes: 6, list: 7, record: 8 } as const;
/** Exceeds the nesting depth of every request and response. */
const depthMax = 16;

export function encodePlain(value: unknown): Uint8Array {
  const writer = new ByteWriter(512);
  write(writer, value);
  return writer.finish();
}

/**
 * Throws `DecodeError` for input that {@link encodePlain} could not have produced. The result shares no memory with
 * `bytes`.
 */
export function decodePlain(bytes: Uint8Array): unknown {
  const reader = new ByteReader(bytes);
  const value = read(reader, depthMax);
  reader.end();
  return value;
}

function write(w: ByteWriter, value: unknown): void {
  if (value === null) w.u8(tags.null);
  else if (typeof value === 'boolean') w.u8(value ? tags.true : tags.false);
  else if (typeof value === 'number') {
    if (Number.isSafeInteger(value) && value >= 0 && !Object.is(value, -0)) w.u8(tags.count).varint(value);
    else w.u8(tags.number).text(String(value));
  } else if (typeof value === 'string') w.u8(tags.text).text(value);
  else if (value instanceof Uint8Array) w.u8(tags.bytes).bytes(value);
  else if (Array.isArray(value)) {
    w.u8(tags.list).varint(value.length);
    for (const one of value as readonly unknown[]) write(w, one);
  } else {
    const fields = Object.entries(value as object).filter(([, field]) => field !== undefined);
    w.u8(tags.record).varint(fields.length);
    for (const [name, field] of fields) write(w.text(name), field);
  }
}

function read(r: ByteReader, depth: number): unknown {
  if (depth === 0) throw new DecodeError('plain data is nested too deeply');
  const tag = r.u8();
  switch (tag) {
    case tags.null:
      return null;
    case tags.false:
      return false;
    case tags.true:
      return true;
    case tags.count:
      return r.varint();
    case tags.number:
      return Number(r.text());
    case tags.text:
      return r.text();
    case tags.bytes:
      return r.bytes().slice();
    case tags.list: {
      const list: unknown[] = [];
      for (let left = r.count(); left > 0; left--) list.push(read(r, depth - 1));
      return list;
    }
    case tags.record: {
      const fields: [string, unknown][] = [];
      for (let left = r.count(); left > 0; left--) fields.push([r.text(), read(r, depth - 1)]);
      return Object.fromEntries(fields);
    }
    default:
      throw new DecodeError(`unknown tag ${tag} in plain data`);
  }
}
