/* The options that the calls accept. */
import type { OptionNames } from '@skerry/base';

const call = ['blocking', 'timeoutMs', 'signal', 'failover', 'regions', 'catchUpMs'];
/** A read that precedes a write can share its options, because these say nothing about the read. */
const ofLaterWrite = ['w', 'message', 'skipSchema', 'bypass'];
const localRead = [...call, 'consistent', 'maxStalenessMs', ...ofLaterWrite];
const write = [...call, 'message', 'skipSchema', 'bypass'];
const localWrite = [...write, 'consistent', 'w'];
const deadline = ['expiresInMs', 'expiresAtMs'];
const follow = ['cursor', 'consistent', 'bufferBytesMax', 'signal', 'failover'];

export const connectNames: OptionNames = new Set([
  'endpoints',
  'region',
  'failover',
  'scope',
  'regions',
  'timeoutMs',
  'token',
  'onMove',
  'onWarning',
  'discover',
  'cluster',
  'tls',
  'allowPlaintext',
  'accessToken',
  'connectTimeoutMs',
  'signal',
  'inFlightMax',
  'inFlightBytesMax',
  'seenKeysMax',
  'timing',
]);
export const callNames: OptionNames = new Set(call);
export const getNames: OptionNames = new Set([...localRead, 'r', 'as', 'revision', 'time']);
export const listNames: OptionNames = new Set([...localRead, 'as', 'limit', 'after', 'keysOnly', 'withExpired']);
export const setNames: OptionNames = new Set([...localWrite, ...deadline, 'lease']);
export const swapNames: OptionNames = new Set([...write, ...deadline, 'lease', 'scope']);
export const lockStepNames: OptionNames = new Set([...swapNames, 'lockTtlMs']);
export const txnNames: OptionNames = new Set([...write, 'scope']);
export const restoreNames: OptionNames = new Set([...write, ...deadline, 'mode']);
export const deleteNames: OptionNames = new Set(localWrite);
export const deletePrefixNames: OptionNames = new Set([...localWrite, 'all', 'onProgress']);
export const writeNames: OptionNames = new Set(write);
export const setChangeRuleNames: OptionNames = new Set([...write, 'allowWeaker']);
export const watchNames: OptionNames = new Set([...follow, 'as', 'prefix', 'fromNow']);
export const wholeWatchNames: OptionNames = new Set(['prefix', 'tokens', 'consistent', 'signal', 'failover']);
export const leaseNames: OptionNames = new Set(['key', 'id', 'signal']);
export const conflictsNames: OptionNames = new Set([...call, 'as', 'limit', 'before']);
export const closeNames: OptionNames = new Set(['force']);
export const signalNames: OptionNames = new Set(['signal']);
export const waitNames: OptionNames = new Set(['blocking', 'timeoutMs', 'signal']);

// The handles of the data types
export const readNames: OptionNames = new Set([...localRead, 'r']);
export const updateNames: OptionNames = new Set([...localWrite, ...deadline]);
export const followNames: OptionNames = new Set(follow);
export const formNames: OptionNames = new Set(['as']);
export const documentNames: OptionNames = new Set(['initial']);
export const noNames: OptionNames = new Set();

/** Returns the names of an infrequent call that has further options. */
export function callNamesAnd(...names: readonly string[]): OptionNames {
  return new Set([...call, ...names]);
}
