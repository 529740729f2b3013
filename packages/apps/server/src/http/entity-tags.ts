/*
 * An ETag starts with the key version, and may continue with a dash and letters. The version alone identifies only a plain value:
 * an older write that arrives from another region changes a merged value, and leaves its version alone.
 */
import { createHash } from 'node:crypto';
import { valueTypes, type ValueType } from '@skerry/protocol';
import type { KeyAnswer } from '@skerry/replica';
import type { Representation } from './content-negotiation.ts';

/** Each representation has its own ETag, so that a cache does not serve one for another. Null if the key is missing. */
export function tagOf({ version, view, expiresAtMs }: KeyAnswer, form: Representation): string | null {
  if (version === null) return null;
  const content = view === undefined ? '' : view.type.toLowerCase() + digestOf([view, expiresAtMs]);
  const suffix = form === 'json' ? content : content + form;
  return suffix === '' ? version : `${version}-${suffix}`;
}

/** The digest consists of letters, because clients that were generated from the OpenAPI description accept no digits there. */
function digestOf(content: unknown): string {
  const hash = createHash('sha256');
  const add = (part: unknown): void => {
    if (part instanceof Uint8Array) hash.update(`${part.length}:`).update(part);
    else if (typeof part !== 'object' || part === null) hash.update(`${JSON.stringify(part)},`);
    else {
      for (const member of Object.values(part)) add(member);
      hash.update(';');
    }
  };
  add(content);
  return String.fromCharCode(
    ...hash
      .digest()
      .subarray(0, 20)
      .map((byte) => 0x61 + (byte % 26)),
  );
}

/** The type of the merged value whose content the ETag identifies, or undefined if the ETag has only a version. */
export function mergedTypeOf(tag: string): ValueType | undefined {
  const [, suffix = ''] = tag.split('-', 2);
  return (Object.keys(valueTypes) as ValueType[]).find((type) => suffix.startsWith(type.toLowerCase()));
}

/** Parses an ETag list such as `"a", W/"b"`. Returns an empty list if the header is absent or has no quoted tags. */
export function readTags(header: string | undefined): string[] {
  return [...(header ?? '').matchAll(/"([^"]*)"/g)].map(([, tag]) => tag ?? '');
}
