import type { Entry } from '@skerry/client';
import type { Databases } from '../../io/databases.ts';

/** The key that is open in the key view, as its editors need it. */
export interface OpenKey {
  readonly name: string;
  readonly region: string;
  readonly databases: Databases;
  /** Null if the key does not exist. */
  readonly entry: Entry<Uint8Array> | null;
  readonly isSecret: boolean;
  /** Reads the key again. */
  readonly refresh: () => void;
}
