import { ByteReader } from '@skerry/base';
import { encoded, record, type Alternatives, type Field } from './record.ts';

/** The tag and the layout of each field. Never reuse a tag. */
export type Tags<T> = { readonly [Name in keyof T]-?: readonly [tag: number, field: Field<NonNullable<T[Name]>>] };

/**
 * Encodes optional fields so that a reader can skip the ones it does not know. The layout is the number of fields, and
 * then the tag, length and bytes of each. An undefined field is not written. A reader also ignores extra bytes at the
 * end of a field, so a later release can append to it.
 */
export function tagged<T extends object>(tags: Tags<T>): Field<Partial<T>> {
  const all = Object.entries<readonly [number, unknown]>(tags).map(([name, [tag, field]]) => {
    return { name: name as keyof T, tag, field: field as Field<unknown> };
  });
  const byTag = new Map(all.map((one) => [one.tag, one] as const));
  return {
    write(w, value) {
      const present = all.filter(({ name }) => value[name] !== undefined);
      w.varint(present.length);
      for (const { name, tag, field } of present) w.varint(tag).bytes(encoded(field, value[name]));
    },
    read(r) {
      const value: Partial<Record<keyof T, unknown>> = {};
      for (let remaining = r.count(); remaining > 0; remaining--) {
        const known = byTag.get(r.varint());
        const bytes = r.bytes();
        if (known !== undefined) value[known.name] = known.field.read(new ByteReader(bytes));
      }
      return value as Partial<T>;
    },
  };
}

/** Encodes a union as tagged fields, of which one is present. It decodes to null if no tag is known. */
export function taggedUnion<T extends { readonly kind: string }>(alternatives: Alternatives<T>): Field<T | null> {
  const tags = Object.entries<readonly [number, object]>(alternatives).map(
    ([kind, [tag, fields]]) => [kind, [tag, record<object>(fields)]] as const,
  );
  const byKind = tagged<Record<string, object>>(Object.fromEntries(tags));
  return {
    write: (w, value) => byKind.write(w, value === null ? {} : { [value.kind]: value }),
    read(r) {
      const [known] = Object.entries(byKind.read(r));
      return known === undefined ? null : ({ kind: known[0], ...known[1] } as T);
    },
  };
}

/** A field without content: it is true if it is present. */
export const flag: Field<true> = { write: () => {}, read: () => true };

/** Moves past tagged fields without decoding them. */
export function skipTagged(reader: ByteReader): void {
  for (let remaining = reader.count(); remaining > 0; remaining--) {
    reader.varint();
    reader.skip(reader.varint());
  }
}
