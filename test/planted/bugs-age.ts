import { plan, test, type PlantedBug } from './lib/bug.ts';

const leaseExpiry = 'packages/store/replica/src/leases/lease-expiry.ts';
const regionTime = 'packages/store/replica/src/group/region-time.ts';

/** Faults that show only after days or months. */
export const ageBugs: readonly PlantedBug[] = [
  {
    name: 'age-expiry-keeps-client',
    what: 'Lease expiry keeps one internal client for a whole term, although its session expires.',
    edits: [
      { file: leaseExpiry, find: '  readonly #ids:', replace: '  #last: CommandId | null = null;\n  readonly #ids:' },
      { file: leaseExpiry, find: '  stop(): void {', replace: '  stop(): void {\n    this.#last = null;' },
      {
        file: leaseExpiry,
        find: '    const id = this.#ids.next();',
        replace: `    const sequence = (this.#last?.sequence ?? 0) + 1;
    const id = (this.#last = { client: (this.#last ?? this.#ids.next()).client, sequence, answeredBelow: sequence });`,
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/aging/internal-clients.test.ts',
      'a lease still expires after the cluster was idle for a day, and an idle cluster then commits no more entries',
    ),
  },
  {
    name: 'age-restart-loses-idle-time',
    what: 'A restarted partition continues from the cluster time of its last write.',
    edits: [
      {
        file: regionTime,
        find: 'Math.max(header.clusterMs, stored?.clusterMs ?? 0)',
        replace: 'Math.min(header.clusterMs, stored?.clusterMs ?? Infinity)',
      },
    ],
    caughtBy: plan('age-33'),
  },
  {
    name: 'age-ids-use-first-partition',
    what: "Client IDs carry partition 0's time, although another partition is days ahead.",
    edits: [
      {
        file: regionTime,
        find: '    return highestMs;',
        replace: '    return Math.min(highestMs, this.#firstPartitionMs());',
      },
    ],
    caughtBy: plan('age-33'),
  },
];
