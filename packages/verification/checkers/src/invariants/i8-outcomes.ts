import { coversWrite, showSeen, Writers, type Dump, type Seen, type Violation, type WriteFact } from './facts.ts';

/** A value seen anywhere: in a read, a watch, a dump. */
export interface Sighting extends Seen {
  readonly key: string;
  /** Describes the observer, for the violation's message. */
  readonly where: string;
}

/**
 * Checks I8: a `notApplied` write never takes effect, and an `applied` write did. A value that only `notApplied` or
 * `refused` writes had must not appear anywhere. Every dump must contain each applied write, or a later one.
 */
export function checkOutcomes(
  writes: readonly WriteFact[],
  evidence: {
    readonly sightings: readonly Sighting[];
    readonly dumps: readonly Dump[];
  },
): Violation[] {
  const inDumps = evidence.dumps.flatMap((dump) =>
    [...dump.entries].map(([key, entry]): Sighting => ({ key, ...entry, where: `the dump of ${dump.node}` })),
  );
  return [...forbiddenSightings(writes, [...evidence.sightings, ...inDumps]), ...missingWrites(writes, evidence.dumps)];
}

/** Checks I8 in a region's log: every write that was reported to its client as applied must be committed. */
export function checkCommitted(
  applied: readonly { readonly key: string; readonly value: string }[],
  committed: readonly { readonly key: string; readonly value: string | null }[],
): Violation[] {
  const found = new Set(committed.map(({ key, value }) => `${key}=${value}`));
  return applied
    .filter(({ key, value }) => !found.has(`${key}=${value}`))
    .map(({ key, value }) => ({
      invariant: 'I8',
      key,
      message: `${key}=${value} was reported to its client as applied, but was never committed`,
    }));
}

function forbiddenSightings(writes: readonly WriteFact[], sightings: readonly Sighting[]): Violation[] {
  const violations: Violation[] = [];
  const writers = new Writers(writes);
  for (const sighting of sightings) {
    if (sighting.value === null) continue;
    const sources = writers.of(sighting.key, sighting.value);
    if (sources.length === 0 || sources.some((write) => write.outcome !== 'noEffect')) continue;
    violations.push({
      invariant: 'I8',
      key: sighting.key,
      message: `${showSeen(sighting)} was reported to ${sources[0]?.process} as not applied, but ${sighting.where} shows it`,
    });
  }
  return violations;
}

function missingWrites(writes: readonly WriteFact[], dumps: readonly Dump[]): Violation[] {
  const violations: Violation[] = [];
  for (const write of writes) {
    if (write.outcome !== 'applied') continue;
    for (const dump of dumps) {
      const seen = dump.entries.get(write.key) ?? { value: null, version: undefined };
      if (coversWrite(seen, write, writes)) continue;
      violations.push({
        invariant: 'I8',
        key: write.key,
        message: `${showSeen(write)} was reported to ${write.process} as applied, but ${dump.node} holds ${showSeen(seen)}`,
      });
    }
  }
  return violations;
}
