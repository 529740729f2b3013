import { utf8Decode } from './text.ts';

/** Parses JSON that anybody may have written. Returns null if the input is absent, not UTF-8 or not JSON. */
export function jsonOrNull(input: Uint8Array | string | null): unknown {
  if (input === null) return null;
  try {
    return JSON.parse(typeof input === 'string' ? input : (utf8Decode(input) ?? ''));
  } catch {
    return null;
  }
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function isTextList(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}
