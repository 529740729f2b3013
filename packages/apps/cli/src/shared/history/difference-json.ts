import { utf8Decode } from '@skerry/base';
import type { Difference } from '@skerry/client';
import { deadlineChange } from '@skerry/protocol';

/** A value that is not UTF-8 is in `fromBase64` or `toBase64`. Null means that the key does not exist. */
export function differenceJson({
  key,
  from,
  to,
  purged,
  otherType,
  fromExpiresAtMs,
  toExpiresAtMs,
}: Difference<Uint8Array>): object {
  return {
    key,
    ...valueJson('from', from),
    ...valueJson('to', to),
    ...deadlineChange(fromExpiresAtMs, toExpiresAtMs),
    ...(purged && { purged }),
    ...(otherType && { otherType }),
  };
}

function valueJson(name: string, value: Uint8Array | null): object {
  const text = value && utf8Decode(value);
  return value !== null && text === null
    ? { [`${name}Base64`]: Buffer.from(value).toString('base64') }
    : { [name]: text };
}
