import { ByteReader, DecodeError, type ReplicaId } from '@skerry/base';
import type { Release } from '../../state/upgrades/cluster-version.ts';
import { count, encoded, list, replica, text } from '../../state/encoding/record.ts';
import { noLife } from '../../state/regions/removed-lives.ts';
import { flag, tagged } from '../../state/encoding/tagged.ts';

/**
 * What a node shows to a node of another region before they exchange frames. It covers only these two names, so its size does not
 * depend on the number of regions.
 */
export interface Introduction {
  /** The sender's life: the ID of its current log in partition 0. It is 0 while that log has not begun. */
  readonly life: ReplicaId;
  /** The lives that the sender knows under its own name, and under the receiver's. */
  readonly ownLives: readonly ReplicaId[];
  readonly yourLives: readonly ReplicaId[];
  /** The sending node's advertised peer address. */
  readonly peerUrl: string;
  /** The sending node's release. Nodes of 0.8 leave it out. */
  readonly release?: Release | undefined;
  /** The sender knows that it was removed. */
  readonly isStopped?: true | undefined;
  /** The life that the sender admits under the receiver's name, and whether that life is up. */
  readonly admitted?: ReplicaId | undefined;
  readonly isAdmittedUp?: true | undefined;
  /** The removal counter of the receiver's name. After `region add`, it stays odd until a life has been admitted. */
  readonly generation?: number | undefined;
  /** The lives of the receiver's name that a removal has ended. */
  readonly removedLives?: readonly ReplicaId[] | undefined;
}

const lives = list(replica);

const layout = tagged<Introduction>({
  life: [1, replica],
  ownLives: [2, lives],
  yourLives: [3, lives],
  peerUrl: [4, text],
  isStopped: [5, flag],
  admitted: [6, replica],
  isAdmittedUp: [7, flag],
  generation: [8, count],
  removedLives: [9, lives],
  release: [10, count],
});

export function encodeIntroduction(introduction: Introduction): Uint8Array {
  return encoded(layout, introduction);
}

/** Returns null if the bytes are malformed. */
export function tryDecodeIntroduction(bytes: Uint8Array): Introduction | null {
  try {
    return { life: noLife, ownLives: [], yourLives: [], peerUrl: '', ...layout.read(new ByteReader(bytes)) };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return null;
  }
}

/** Links carry an introduction in a header, so a list has at most twice this many lives. */
const livesAtEachEnd = 64;

/** The first and the last lives of a long history. A region that shares any of them is recognized. */
export function abridged(all: Iterable<ReplicaId>): ReplicaId[] {
  const listed = [...all];
  if (listed.length <= 2 * livesAtEachEnd) return listed;
  return [...listed.slice(0, livesAtEachEnd), ...listed.slice(-livesAtEachEnd)];
}
