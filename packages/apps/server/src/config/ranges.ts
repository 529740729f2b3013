import { defaultDirectLinkLimits } from '@skerry/link-direct';
import { defaultLimits, storageKeyBytesMax } from '@skerry/replica';
import type { ServerConfig } from './fields.ts';

interface Range {
  readonly min?: number;
  readonly max?: number;
  readonly why: string;
}

const roundTrip: Range = { min: 50, why: 'connections would close before a response can arrive' };
/** The longest prefix of a storage key is that of a leased key: partition, generation and lease name. */
const keyPrefixBytesMax = 's/0000/0/q//'.length + 64;

/** Values outside these ranges cannot work. */
export const ranges: Readonly<Record<string, Range>> = {
  'timing.tickMs': { max: 10_000, why: 'elections and timeouts are counted in ticks' },
  'timing.electionTicksMax': { max: 1_000_000, why: 'no leader would be elected' },
  'timing.storageStallMs': { min: 50, why: 'leaders would step down during a normal disk write' },
  'timing.sessionIdleMs': { min: 50, why: 'sessions would expire before their first write' },
  'timing.sessionIdleQuorumlessMs': { min: 50, why: 'sessions would expire before their first write' },
  'limits.keyBytesMax': { max: storageKeyBytesMax - keyPrefixBytesMax, why: 'storage cannot hold longer keys' },
  'limits.valueBytesMax': { max: 2 ** 28, why: 'a frame must hold several values' },
  'clientLimits.handshakeMs': roundTrip,
  'clientLimits.pingMs': roundTrip,
  'peerLimits.handshakeMs': roundTrip,
  'peerLimits.deadMs': { min: 300, why: 'idle connections would close between two pings' },
  'linkLimits.handshakeMs': roundTrip,
  'linkLimits.deadMs': { min: 200, why: 'idle connections would close between two pings' },
};

/** Clamps each setting to its range, with a warning. */
export function clampToRanges(config: ServerConfig, warn: (warning: string) => void): ServerConfig {
  const adjusted = structuredClone(config);
  for (const [setting, { min = 0, max = Infinity, why }] of Object.entries(ranges)) {
    const [groupName = '', name = ''] = setting.split('.');
    const group = Reflect.get(adjusted, groupName) as object;
    const given = Reflect.get(group, name) as number;
    const value = Math.min(Math.max(given, min), max);
    if (value === given) continue;
    Reflect.set(group, name, value);
    warn(`${setting} is ${value} instead of ${given}, because ${why}`);
  }
  return adjusted;
}

/** Node.js fires a timer of more than 24 days immediately, and some timeouts are multiplied. */
const timerMsMax = 3 * 86_400_000;
/** `ws` reads its frame limit as a 32-bit integer. */
const frameBytesMax = 2 ** 30;
/** 139 years, or 4 TiB. Sums of such values, and timestamps that include one, can still be encoded. */
const numberMax = 2 ** 42;
const timerSettings: ReadonlySet<string> = new Set([
  'handshakeMs',
  'redialMsMin',
  'redialMsMax',
  'httpUnreadMs',
  'documentWorkMsMax',
  'validationWorkMsMax',
  'validationParseMsMax',
]);

function capped<Group extends object>(group: Group): Group {
  const maxOf = (name: string): number =>
    timerSettings.has(name) ? timerMsMax : name === 'frameBytesMax' ? frameBytesMax : numberMax;
  const entries = Object.entries(group).map(([name, value]) => [name, Math.min(value as number, maxOf(name))]);
  return Object.fromEntries(entries) as Group;
}

/**
 * The settings that a node runs with. A huge value means "no limit", so it is reduced to the largest that works. Internal
 * sizes and intervals follow the limits that they depend on.
 */
export function effectiveConfig(config: ServerConfig): ServerConfig {
  const [limits, clientLimits] = [capped(config.limits), capped(config.clientLimits)];
  const [peerLimits, linkLimits] = [capped(config.peerLimits), capped(config.linkLimits)];
  // One write can fill a client frame. A queue or frame that cannot hold it would stall that write forever.
  const writeBytes = Math.min(2 * clientLimits.frameBytesMax, frameBytesMax);
  const linkFrameBytes = Math.max(linkLimits.frameBytesMax, defaultDirectLinkLimits.frameBytesMax, writeBytes);
  const peerFrameBytes = Math.max(peerLimits.frameBytesMax, 2 * defaultLimits.batchBytesMax, writeBytes);
  const pieceBytesMax = Math.floor(peerFrameBytes / 4);
  return {
    ...config,
    stopMsMax: Math.min(config.stopMsMax, timerMsMax),
    timing: capped(config.timing),
    limits: {
      ...limits,
      queuedBytesMax: Math.max(limits.queuedBytesMax, writeBytes),
      batchBytesMax: Math.min(limits.batchBytesMax, pieceBytesMax),
      snapshotChunkBytes: Math.min(limits.snapshotChunkBytes, pieceBytesMax),
    },
    clientLimits,
    peerLimits: {
      ...peerLimits,
      frameBytesMax: peerFrameBytes,
      pingMs: Math.min(peerLimits.pingMs, Math.floor(peerLimits.deadMs / 3)),
    },
    linkLimits: {
      ...linkLimits,
      frameBytesMax: linkFrameBytes,
      unsentBytesMax: Math.max(linkLimits.unsentBytesMax, 2 * linkFrameBytes),
      pingMs: Math.min(linkLimits.pingMs, Math.floor(linkLimits.deadMs / 2)),
    },
  };
}
