import { fromHex, toHex } from './bytes.ts';
import { utf8Decode, utf8Encode } from './text.ts';

/*
 * A bootstrap token can be any text. If a transport cannot carry it unchanged, clients send this prefix followed by the
 * token's UTF-8 bytes in hexadecimal.
 */
const hexPrefix = 'skerry.hex.';

/** The token for an `Authorization` header. It stays as it is if a header can carry it. */
export function headerToken(token: string): string {
  return /^[\x21-\x7e\x80-\x9f\xa1-\xff]*$/.test(token) ? token : hexToken(token);
}

/** The token for gRPC metadata, which allows only printable ASCII. */
export function metadataToken(token: string): string {
  return /^[\x20-\x7e]*$/.test(token) ? token : hexToken(token);
}

/** The token for the name of a WebSocket subprotocol, which allows fewer characters (RFC 6455, section 4.1). */
export function subprotocolToken(token: string): string {
  return /^[\w!#$%&'*+.^`|~-]*$/.test(token) ? token : hexToken(token);
}

/**
 * Returns the possible decodings of a received token. Node reads headers as Latin-1, whereas curl and most other
 * clients write them as UTF-8.
 */
export function tokenReadings(sent: string): string[] {
  const bytes = sent.startsWith(hexPrefix) ? fromHex(sent.slice(hexPrefix.length)) : null;
  const text = (bytes && utf8Decode(bytes)) ?? sent;
  const isLatin1 = !/[\u0100-\uffff]/.test(text);
  const asUtf8 = isLatin1 ? utf8Decode(Uint8Array.from(text, (character) => character.charCodeAt(0))) : null;
  return [...new Set([sent, text, asUtf8 ?? text])];
}

function hexToken(token: string): string {
  return hexPrefix + toHex(utf8Encode(token));
}
