/*
 * An older write that arrives from another region changes a merged value, and leaves its version alone. The version in a
 * comparison can therefore continue with a dash and a digest, which the commit compares with the content.
 */
import { crc32, hashText, toHex, utf8Encode } from '@skerry/base';
import { parseFields } from './map-json.ts';

/** The members that hold the content of a view, as a node sends it or as the client presents it in bytes. */
interface Content {
  readonly fields?: Uint8Array;
  readonly map?: unknown;
  readonly total?: string | bigint;
  readonly enabled?: boolean;
  readonly values?: readonly Uint8Array[];
  readonly elements?: readonly Uint8Array[];
  readonly chunks?: readonly Uint8Array[];
}

/** The version with which a comparison holds only for this content. Replicas compute it too, so its form must not change. */
export function contentVersionOf({
  version,
  view,
}: {
  readonly version: string;
  readonly view?: object | undefined;
}): string {
  if (view === undefined) return version;
  const { fields, map, total, enabled, values, elements, chunks } = view as Content;
  const lists = [values, elements, chunks].map((list) => list?.map((bytes) => toHex(bytes)));
  const text = JSON.stringify([map ?? (fields && parseFields(fields)), total?.toString(), enabled, lists]);
  return `${version}-${hashText(text)}.${crc32(utf8Encode(text)) >>> 0}`;
}

/** Takes the place of the digest in a comparison that must fail with an error on a merged value. */
export const plainOnly = 'plain';

/** Removes the digest from a version, or from an ETag. */
export function bareVersionOf(text: string): string {
  const end = text.indexOf('-');
  return end < 0 ? text : text.slice(0, end);
}
