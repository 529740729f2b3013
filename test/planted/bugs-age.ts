import { age, type Edit, type PlantedBug } from './lib/bug.ts';

const leaseExpiry = 'packages/replica/src/writes/lease-expiry.ts';
const exactDeletes = 'packages/replica/src/writes/exact-deletes.ts';
const regionTime = 'packages/replica/src/group/region-time.ts';

function bug(name: string, what: string, ...edits: readonly Edit[]): PlantedBug {
  return { name, what, edits, bench: age };
}

/** Faults that show only after days or months. Release 0.4 had each of them. */
export const ageBugs: readonly PlantedBug[] = [
  bug(
    'age-expiry-keeps-client',
    'Lease expiry keeps one internal client for a whole term, although its session expires.',
    { file: leaseExpiry, find: '  readonly #ids:', replace: '  #last: CommandId | null = null;\n  readonly #ids:' },
    { file: leaseExpiry, find: '  stop(): void {', replace: '  stop(): void {\n    this.#last = null;' },
    {
      file: leaseExpiry,
      find: '    const id = this.#ids.next();',
      replace: `    const sequence = (this.#last?.sequence ?? 0) + 1;
    const id = (this.#last = { client: (this.#last ?? this.#ids.next()).client, sequence, answeredBelow: sequence });`,
    },
  ),
  bug(
    'age-exact-deletes-keep-client',
    'Before the finalization, exact deletes keep one internal client for a whole term, although its session expires.',
    {
      file: exactDeletes,
      find: '  readonly #ids:',
      replace: "  #first: ReturnType<InternalCommandIds['next']> | null = null;\n  readonly #ids:",
    },
    {
      file: exactDeletes,
      find: 'id: this.#ids.next(),',
      replace: 'id: { client: (this.#first ??= this.#ids.next()).client, sequence, answeredBelow: sequence },',
    },
  ),
  bug('age-restart-loses-idle-time', 'A restarted partition continues from the cluster time of its last write.', {
    file: regionTime,
    find: 'Math.max(header.clusterMs, stored?.clusterMs ?? 0)',
    replace: 'Math.min(header.clusterMs, stored?.clusterMs ?? Infinity)',
  }),
  bug('age-ids-use-first-partition', "Client IDs carry partition 0's time, although another partition is days ahead.", {
    file: regionTime,
    find: '    return highestMs;',
    replace: '    return Math.min(highestMs, this.#firstPartitionMs());',
  }),
  bug('age-writer-per-term', 'A finalized cluster still adds a writer ID to the state header in every term.', {
    file: exactDeletes,
    find: 'if (isAtLeast(',
    replace: 'if (sequence < 0 && isAtLeast(',
  }),
];
