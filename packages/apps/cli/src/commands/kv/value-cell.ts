import type { Change } from '@skerry/client';
import { hiddenText } from '../../shared/history/secrets.ts';
import { encryptedValueText } from '../../shared/output/encrypted-values.ts';
import { removalText } from '../../shared/output/expiry.ts';
import { jsonValue, shorten } from '../../shared/output/format.ts';

const lengthMax = 60;

/** The value of a change in the table of `kv history`. */
export function valueCell({ key, value, purged, expired }: Change<Uint8Array>, isHidden: boolean): string {
  if (value == null) return purged ? '(purged)' : removalText({ expired });
  const encrypted = encryptedValueText(key, value);
  if (encrypted !== null) return `(${encrypted})`;
  if (isHidden) return hiddenText;
  const json = jsonValue(value);
  return 'value' in json ? shorten(json.value ?? '', lengthMax) : `(${value.length} bytes, not text)`;
}
