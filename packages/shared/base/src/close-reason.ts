import { utf8Encode } from './text.ts';

/** The close reason of a WebSocket has at most 123 bytes of UTF-8 (RFC 6455, section 5.5.1). */
export function closeReason(code: string, detail: string): string {
  // The detail may repeat megabytes of a request, and the loop removes only one character at a time.
  let reason = `${code}: ${detail}`.slice(0, 123);
  while (utf8Encode(reason).length > 123) reason = reason.slice(0, -1);
  return reason;
}
