import { utf8Decode } from '@skerry/base';
import { decodeBase64, fromBase64, toText } from '../types/records.ts';

/* An entry with only `key` and `value` may be plain text, or come from etcd or Consul and be base64. */

/** Each encoding is named after the flag that selects it. etcd encodes keys and values, and Consul only values. */
export type EntryEncoding = 'base64' | 'base64-values' | 'plain';

/** The flags that specify an encoding when the content of a file is ambiguous. */
export interface EntryOptions {
  /** Applies to every entry that is not in Skerry's own format. Absent: the content decides. */
  readonly encoding?: EntryEncoding | undefined;
  /** A missing or null value is empty. Otherwise, entries without values may be a mere listing of keys. */
  readonly allowsEmpty?: boolean;
}

export const emptyValuesAdvice = 'If the values are empty, use --empty-values';

export interface Entry {
  readonly key: unknown;
  /** etcd omits an empty value, and jq then prints null. */
  readonly value: unknown;
}

export function decodeEntry({ key, value }: Entry, encoding: EntryEncoding): { key: Uint8Array; value: Uint8Array } {
  if (key === undefined) throw new Error('"key" is missing');
  return {
    key: (encoding === 'base64' ? decodeBase64 : toText)(key, 'key'),
    value: (encoding === 'plain' ? toText : decodeBase64)(value ?? '', 'value'),
  };
}

/** Collects what the entries of one file reveal about their encoding. A single entry that is not base64 rules base64 out. */
export class EncodingEvidence {
  #areKeysBase64 = true;
  #areValuesBase64 = true;
  #hasEncodedKey = false;
  #hasEncodedValue = false;
  #hasValue = false;

  add({ key, value }: Entry): void {
    if (!this.#areValuesBase64) return;
    const [keyBytes, valueBytes] = [fromBase64(key), fromBase64(value ?? '')];
    this.#areKeysBase64 &&= keyBytes !== null;
    this.#areValuesBase64 = valueBytes !== null;
    this.#hasValue ||= (value ?? '') !== '';
    this.#hasEncodedKey ||= isText(keyBytes);
    this.#hasEncodedValue ||= isText(valueBytes) || String(value).endsWith('=');
  }

  /** Words such as `true` and `8080` are valid base64 too, so base64 is likely only if it decodes to text or has padding. */
  get likely(): EntryEncoding {
    if (!this.#areValuesBase64) return 'plain';
    if (this.#areKeysBase64 && this.#hasEncodedKey) return 'base64';
    return this.#hasEncodedValue ? 'base64-values' : 'plain';
  }

  /** Empty values are the same in every encoding, so then only the keys matter. */
  get isCertainlyPlain(): boolean {
    return !this.#areValuesBase64 || (!this.#hasValue && !this.#areKeysBase64);
  }

  /** Explains the ambiguity and lists the flags that resolve it, the more likely one first. */
  get advice(): string {
    const plain = '--plain to store them as they are';
    switch (this.likely) {
      case 'base64':
        return `the keys and values look like base64, as in an etcd dump. Use --base64 to decode them, or ${plain}`;
      case 'base64-values':
        return `the values look like base64, as in a Consul export. Use --base64-values to decode them, or ${plain}`;
      case 'plain':
        if (!this.#hasValue) return `the keys may be text or base64. Use ${plain}, or --base64 to decode them`;
        return `the values may be text or base64. Use ${plain}, or --base64-values to decode them`;
    }
  }
}

function isText(bytes: Uint8Array | null): boolean {
  const text = bytes && utf8Decode(bytes);
  return text !== null && text !== '' && !/[^\P{Control}\t\n\r]/u.test(text);
}
