import { randomBytes } from 'node:crypto';
import { StorageCorruptError } from '@skerry/replica';
import type { Environment } from '../environment.ts';
import { decodeValue, encodeOwnKey, encodeValue, type EncodedBatch } from '../record.ts';

/** The journal's checkpoint position. It is stored in the tree, so that it is consistent with the tree's records. */
export interface JournalState {
  /** The journal ID, chosen at random when the journal is created. */
  readonly journal: number;
  /** The first file that has not been checkpointed. This file always exists. */
  readonly first: number;
}

const key = encodeOwnKey('journal');

export function newJournalState(): JournalState {
  return { journal: randomBytes(4).readUInt32LE(0), first: 1 };
}

/** Returns null if the directory has no journal. */
export function readJournalState(environment: Environment): JournalState | null {
  const stored = environment.getBinary(key);
  if (stored === undefined) return null;
  const state = JSON.parse(new TextDecoder().decode(decodeValue(key, stored))) as JournalState;
  if (Number.isSafeInteger(state.journal) && Number.isSafeInteger(state.first)) return state;
  throw new StorageCorruptError('the journal state in the database is incomplete', 'data.mdb');
}

/** Encodes the state as a batch for the tree. */
export function encodeJournalState(state: JournalState): EncodedBatch {
  const value = encodeValue(key, new TextEncoder().encode(JSON.stringify(state)));
  return { keys: [key], values: [value], bytes: key.length + value.length };
}
