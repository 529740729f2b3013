import { isRecord, parseQuantity, splitList } from '@skerry/base';

/** Determines how the text of a flag or an environment variable is parsed. */
export type ConfigFieldKind = 'text' | 'number' | 'boolean' | 'list' | 'peers' | 'regions' | 'overrides';

/**
 * Converts the raw value of `field` from a flag, an environment variable or a file. The schema then validates the
 * result.
 */
export function readValue(field: string, kind: ConfigFieldKind, given: unknown): unknown {
  const value = typeof given === 'string' ? parseText(field, kind, given) : given;
  switch (kind) {
    case 'number':
      return value;
    case 'boolean':
      return typeof value === 'number' ? parseText(field, kind, String(value)) : value;
    case 'overrides':
      return isRecord(value) ? mapValues(value, readOverride) : value;
    default:
      return withNumbersAsText(value);
  }
}

function mapValues(record: object, convert: (value: unknown, name: string) => unknown): object {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, convert(value, name)]));
}

function readOverride(value: unknown, name: string): unknown {
  try {
    return typeof value === 'string' ? parseNumber(name, value) : value;
  } catch (error) {
    throw new Error(`${name} ${(error as Error).message}`, { cause: error });
  }
}

/** `zone: 1` in a file means the same as `--zone 1`. */
function withNumbersAsText(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withNumbersAsText);
  if (isRecord(value)) return mapValues(value, withNumbersAsText);
  return Number.isSafeInteger(value) ? String(value) : value;
}

function parseText(field: string, kind: ConfigFieldKind, text: string): unknown {
  switch (kind) {
    case 'text':
      return text;
    case 'number':
      return parseNumber(field, text);
    case 'boolean':
      if (text === 'true' || text === '1') return true;
      if (text === 'false' || text === '0') return false;
      throw new Error(`must be true or false, not ${JSON.stringify(text)}`);
    case 'list':
      return splitList(text);
    case 'peers':
      return splitList(text).map((peer) => {
        const at = peer.indexOf('=');
        if (at < 1) throw new Error(`must be node=ws://host:port, not ${JSON.stringify(peer)}`);
        return { node: peer.slice(0, at), peerUrl: peer.slice(at + 1) };
      });
    case 'regions':
      return splitList(text).map((region) => {
        const [name = '', urls = '', ...more] = region.split('=');
        if (name === '' || more.length > 0)
          throw new Error(`must be region=ws://host:port|ws://host:port, not ${JSON.stringify(region)}`);
        return { region: name, urls: splitList(urls, '|') };
      });
    case 'overrides':
      return parseOverrides(text);
  }
}

function parseOverrides(text: string): Record<string, unknown> {
  const overrides = new Map<string, unknown>();
  for (const override of splitList(text)) {
    const [, name, number] = /^(\w+) *=(.+)$/.exec(override) ?? [];
    if (name === undefined) throw new Error(`must be name=number, not ${JSON.stringify(override)}`);
    if (overrides.has(name)) throw new Error(`${name} must occur only once`);
    overrides.set(name, number);
  }
  return Object.fromEntries(overrides);
}

/** Converts `clientPort` to `client-port`, with the given separator. */
export function dashed(field: string, separator: string): string {
  return field.replaceAll(/[A-Z]/g, (letter) => `${separator}${letter.toLowerCase()}`);
}

export function environmentName(field: string): string {
  return `SKERRY_${dashed(field, '_').toUpperCase()}`;
}

/** A setting whose name contains `Ms` accepts time units, and one whose name contains `Bytes` accepts size units. */
function parseNumber(name: string, text: string): number {
  return parseQuantity(/Ms(?![a-z])/.test(name) ? 'duration' : name.includes('Bytes') ? 'size' : 'plain', text);
}
