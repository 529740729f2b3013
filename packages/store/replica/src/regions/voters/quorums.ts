import { compareText, type RegionId } from '@skerry/base';
import type { RegionCount } from '@skerry/api';
import type { VoterSet } from '../../state/regions/voter-record.ts';
import { majorityOf } from './agreement.ts';

/** The regions whose confirmations a wait needs. */
export interface Quorum {
  /** The regions that are asked and counted, sorted by name. */
  readonly regions: readonly RegionId[];
  /** How many of them must confirm. */
  readonly count: number;
  /** How many of the confirming regions must be voters. */
  readonly voterCount: number;
}

/** The regions that a call can wait for. */
export interface Electorate {
  readonly set: VoterSet;
  readonly voters: readonly RegionId[];
  /** The voters and all other regions that are not evicted. Sorted by name. */
  readonly everyone: readonly RegionId[];
}

export function electorateOf(set: VoterSet, others: readonly RegionId[]): Electorate {
  const voters = set.voters.map(({ region }) => region);
  return { set, voters, everyone: [...new Set([...voters, ...others])].sort(compareText) };
}

/**
 * Resolves a call's `regions`. A number above the number of voters counts every region, but needs a majority of the voters
 * among them. Otherwise non-voters alone could acknowledge a write that a majority read misses (I19). Until the first voters are agreed,
 * this region may not know all others, so only `reachable` can be met.
 */
export function quorumOf(
  regions: RegionCount,
  { set, voters, everyone }: Electorate,
  isUp: (region: RegionId) => boolean,
): Quorum {
  if (regions === 'all') return { regions: everyone, count: everyone.length, voterCount: set.version === 0 ? 1 : 0 };
  if (regions === 'reachable') {
    const up = everyone.filter(isUp);
    return { regions: up, count: up.length, voterCount: 0 };
  }
  const count = regions === 'majority' ? majorityOf(set) : regions;
  if (count <= voters.length) return { regions: voters, count, voterCount: 0 };
  return { regions: everyone, count, voterCount: majorityOf(set) };
}

/** `confirmed` lists only regions of the quorum. */
export function isMet({ count, voterCount }: Quorum, confirmed: readonly RegionId[], { voters }: Electorate): boolean {
  if (confirmed.length < count) return false;
  return voterCount === 0 || voters.filter((region) => confirmed.includes(region)).length >= voterCount;
}
