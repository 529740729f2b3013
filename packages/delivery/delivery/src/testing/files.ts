import { utf8Encode } from '@skerry/base';
import type { Files } from '../plan-types.ts';

export function filesOf(texts: Iterable<readonly [string, string]>): Files {
  return new Map([...texts].map(([path, text]) => [path, utf8Encode(text)]));
}
