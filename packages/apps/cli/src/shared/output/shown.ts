import type { View } from '@skerry/client';
import { jsonText } from '../base/json.ts';
import { jsonValue, visible } from './format.ts';

/** A value of any type, in the form that commands print. */
export type Shown =
  | Exclude<View<Uint8Array>, { readonly type: 'document' }>
  /** `read` loads Automerge. */
  | { readonly type: 'document'; readonly read: () => Promise<unknown> };

/** Returns the value of a listing entry or a change. A register is in `value`, and every other type is in `view`. */
export function shownOf({ value, view }: { readonly value?: Uint8Array | null; readonly view?: Shown }): Shown | null {
  return view ?? (value == null ? null : { type: 'register', value });
}

/**
 * Converts a value to the JSON form of the HTTP API, with two exceptions: binary data (see `jsonValue`), and documents,
 * which appear as their content.
 */
export async function shownJson(shown: Shown): Promise<object> {
  switch (shown.type) {
    case 'map':
      return { type: shown.type, fields: shown.map };
    case 'boundedCounter': {
      const regions = shown.regions.map(({ region, left }) => ({ region, left: left.toString() }));
      return { type: shown.type, total: shown.total.toString(), regions };
    }
    case 'register':
      return { type: shown.type, ...jsonValue(shown.value) };
    case 'multiRegister':
      return { type: shown.type, ...jsonValues('values', shown.values), context: shown.context };
    case 'counter':
      return { type: shown.type, total: shown.total.toString() };
    case 'set':
      return { type: shown.type, ...jsonValues('elements', shown.elements) };
    case 'flag':
      return { type: shown.type, enabled: shown.enabled };
    case 'document':
      return { type: shown.type, document: await shown.read() };
  }
}

/** Formats a value as one line. Control characters are not escaped; use `visible` before printing it. */
export async function shownText(shown: Shown): Promise<string> {
  switch (shown.type) {
    case 'register': {
      const json = jsonValue(shown.value);
      return 'value' in json ? (json.value ?? '') : `(${shown.value.length} bytes, not text)`;
    }
    case 'multiRegister':
      return shown.values.map(quoted).join(' | ');
    case 'map':
      return JSON.stringify(shown.map);
    case 'counter':
    case 'boundedCounter':
      return shown.total.toString();
    case 'set':
      return `{${shown.elements.map(quoted).join(', ')}}`;
    case 'flag':
      return shown.enabled ? 'enabled' : 'disabled';
    case 'document':
      return jsonText(await shown.read());
  }
}

/**
 * {@link shownText} with control characters escaped. Returns the error message for a document that cannot be loaded,
 * such as an incomplete one.
 */
export async function shownTextOrError(shown: Shown): Promise<string> {
  try {
    return visible(await shownText(shown));
  } catch (error) {
    return `(${visible((error as Error).message)})`;
  }
}

/** {@link shownJson}, or the error message for a document that cannot be loaded. */
export async function shownJsonOrError(shown: Shown | null): Promise<object | null> {
  if (shown === null) return null;
  try {
    return await shownJson(shown);
  } catch (error) {
    return { type: shown.type, problem: (error as Error).message };
  }
}

/** Formats elements or values one per line, with control characters escaped. */
export function lines(values: readonly Uint8Array[]): string {
  return values.map((value) => `${visible(bareText(value))}\n`).join('');
}

function jsonValues(name: string, values: readonly Uint8Array[]): object {
  const texts = values.map((value) => jsonValue(value));
  const isText = texts.every((json) => 'value' in json);
  return isText
    ? { [name]: texts.map((json) => ('value' in json ? json.value : '')) }
    : { [`${name}Base64`]: values.map((value) => Buffer.from(value).toString('base64')) };
}

function quoted(value: Uint8Array): string {
  const json = jsonValue(value);
  return 'value' in json ? JSON.stringify(json.value) : bareText(value);
}

function bareText(value: Uint8Array): string {
  const json = jsonValue(value);
  return 'value' in json ? (json.value ?? '') : `(${value.length} bytes, not text)`;
}
