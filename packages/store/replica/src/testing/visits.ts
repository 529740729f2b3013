import { vi } from 'vitest';
import { StagedStore } from '../store/staged-store.ts';

/** Returns a function that reports how many stored records of a kind scans have visited since its last call. Restore the mocks afterwards. */
export function countVisits(kind: RegExp = /k\/app\//): () => number {
  // oxlint-disable-next-line typescript/unbound-method -- It is called on the store below.
  const { scan } = StagedStore.prototype;
  let count = 0;
  vi.spyOn(StagedStore.prototype, 'scan').mockImplementation(function* (this: StagedStore, range) {
    for (const record of scan.call(this, range)) {
      if (kind.test(record.key)) count++;
      yield record;
    }
  });
  return () => {
    const visited = count;
    count = 0;
    return visited;
  };
}
