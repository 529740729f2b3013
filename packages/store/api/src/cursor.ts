import { isName } from '@skerry/base';

/** A watch cursor begins with the name of its region, `REGION:…`, and is valid only there. */
export function isCursorOfOtherRegion(cursor: string, region: string): boolean {
  const [name = ''] = cursor.split(':', 1);
  return cursor.includes(':') && isName(name) && name !== region;
}
