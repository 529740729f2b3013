import { ByteReader, ByteWriter, DecodeError } from '@skerry/base';

/*
 * Requests and answers as one node hands them to another one of its region, which is trusted to know what they are: any value of
 * plain data and bytes, with the names of its fields.
 */

const tags = { null: 0, false: 1, true: 2, count: 3, number: 4, text: 5, bytes: 6, list: 7, record: 8 } as const;
/** Deeper than any of them. */
const depthMax = 16;

export function plainBytes(value: unknown): Uint8Array {
  const writer = new ByteWriter(512);
  write(writer, value);
  return writer.finish();
}

/** Throws DecodeError for anything that {@link plainBytes} does not make. What is in it is a copy. */
export function plainOf(bytes: Uint8Array): unknown {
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
