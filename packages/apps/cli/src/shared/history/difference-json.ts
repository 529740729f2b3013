import { utf8Decode } from '@skerry/base';
import type { Difference } from '@skerry/client';
import { deadlineChange } from '@skerry/protocol';

/** A value that is not UTF-8 is in `fromBase64` or `toBase64`. Null means that the key does not exist. A hidden value is left out. */
export function differenceJson(
  { key, from, to, purged, otherType, fromExpiresAtMs, toExpiresAtMs }: Difference<Uint8Array>,
  isHidden = false,
): object {
  return {
    key,
    ...((from === null || !isHidden) && valueJson('from', from)),
    ...((to === null || !isHidden) && valueJson('to', to)),
    ...(isHidden && { hidden: true }),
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
