import { prefixEnd, type KeyInterval } from '@skerry/api';
import { scanInterval, type KeyStateScan } from '../state/history/interval-reader.ts';
import type { Machine } from '../state/machine.ts';

/** A step skips at most this many directories. */
const directoriesPerStep = 32;

interface Listing {
  readonly prefix: string;
  readonly separator: string;
  readonly revision: number;
  readonly isWithoutValues: boolean;
}

/**
 * Lists one level of a prefix, within an interval under it. A *directory* is the start of a key, up to and including the first separator
 * after the prefix. The scan yields the first key of each directory, and seeks past its other keys.
 */
export function* scanDirectories(
  machine: Machine,
  { key, end }: Required<KeyInterval>,
  listing: Listing,
): KeyStateScan {
  const { prefix, separator, revision, isWithoutValues } = listing;
  let from: string | null = key;
  for (let seeks = 1; from !== null; seeks++) {
    const states: KeyStateScan = scanInterval(
      machine,
      { key: from, end },
      { revision, isWithoutValues, wantedCount: 1 },
    );
    from = null;
    for (const state of states) {
      yield state;
      if (state === undefined) continue;
      const at = state.key.indexOf(separator, prefix.length);
      if (at < 0) continue;
      from = prefixEnd(state.key.slice(0, at + separator.length));
      break;
    }
    if (seeks % directoriesPerStep === 0) yield;
  }
}
