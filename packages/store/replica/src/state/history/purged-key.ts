import type { Stamp } from '@skerry/crdt';
import { list, record, stamp, text, type Field } from '../encoding/record.ts';

/** A purge as regions exchange it: the key's values with a timestamp below `below` are to be erased. */
export interface PurgedKey {
  readonly key: string;
  readonly below: Stamp;
}

export const purgedKeyLayout: Field<PurgedKey> = record<PurgedKey>({ key: text, below: stamp });
export const purgedKeysLayout: Field<readonly PurgedKey[]> = list(purgedKeyLayout);
