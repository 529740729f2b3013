import { SeededRandom } from '@skerry/base';
import { MemoryStorage } from '@skerry/replica';
import { EventQueue, Machine, NodeProcess, UserProcess } from '@skerry/testing/internal';
import type { System } from '../system.ts';
import { replicasIn } from './replicas.ts';
import { addSize, tableSizes, type Sizes } from './table-sizes.ts';

export const headerBytes = 'the largest state header in bytes';

const simulatedTypes = [Machine, NodeProcess, EventQueue, UserProcess, MemoryStorage, SeededRandom];

/** Measures the stored records and in-memory tables of all nodes, and the tables of `residents`, such as clients. */
export function takeCensus(system: System, residents: readonly object[]): Sizes {
  const nodes = system.machines.flatMap(({ node }) => node ?? []);
  const sizes = tableSizes([...nodes, ...residents], isExcluded);
  for (const { storage } of system.machines)
    for (const { key } of storage.scan({ from: '', to: '~' })) addSize(sizes, `stored records ${kindOf(key)}`, 1);
  for (const { replica } of replicasIn(system.worlds)) {
    const { store, keys } = replica.state;
    sizes.set(headerBytes, Math.max(sizes.get(headerBytes) ?? 0, store.get(keys.header)?.length ?? 0));
  }
  return sizes;
}

/** Excludes the simulator's own objects, and the `parts` of a value, which are live data. */
function isExcluded(object: object): boolean {
  return simulatedTypes.some((type) => object instanceof type) || Object.hasOwn(object, 'parts');
}

/** Returns the kind of a storage key: `s/P/G/c/CLIENT` becomes `s/c`, and `l/P/INDEX` becomes `l`. */
function kindOf(key: string): string {
  const [first = '', , , letter] = key.split('/', 4);
  return first === 's' ? `s/${letter}` : first;
}
