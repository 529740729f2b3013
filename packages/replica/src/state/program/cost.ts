import { allSteps, programAccesses, type ProgramStep } from '@skerry/api';

/** The keys that a program names; null if it has a range, whose keys depend on the state. */
export function singleKeysOf(steps: readonly ProgramStep[]): string[] | null {
  const accesses = programAccesses(steps);
  return accesses.some(({ interval }) => interval.end !== undefined)
    ? null
    : accesses.map(({ interval }) => interval.key);
}

/** True if a program can take much longer than its number of steps suggests: it has a range, or reads a past revision. */
export function scans(steps: readonly ProgramStep[]): boolean {
  return (
    singleKeysOf(steps) === null ||
    allSteps(steps).some((step) => step.kind === 'read' && step.read.revision !== undefined)
  );
}
