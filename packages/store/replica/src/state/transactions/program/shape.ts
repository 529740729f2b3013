import { allSteps, programAccesses, type ProgramStep, type PutStep } from '@skerry/api';

/** True for a put that only names a key and a value. */
export function isPlainPut(step: ProgramStep): step is PutStep & { readonly value: Uint8Array } {
  if (step.kind !== 'put' || step.value === null) return false;
  return (step.lease ?? step.keepLease ?? step.flags ?? step.onlyIf ?? step.report) === undefined;
}

/** The key of a program that is one plain put, or else null. Most programs are, and need no further analysis. */
export function singlePutKeyOf(steps: readonly ProgramStep[]): string | null {
  const first = steps[0];
  return steps.length === 1 && first !== undefined && isPlainPut(first) ? first.key : null;
}

/** The keys that a program names; null if it has a range, whose keys depend on the state. */
export function singleKeysOf(steps: readonly ProgramStep[]): string[] | null {
  const key = singlePutKeyOf(steps);
  if (key !== null) return [key];
  const accesses = programAccesses(steps);
  return accesses.some(({ interval }) => interval.end !== undefined)
    ? null
    : accesses.map(({ interval }) => interval.key);
}

/** True if a program can take much longer than its number of steps suggests: it has a range, or reads a past revision. */
export function needsScan(steps: readonly ProgramStep[]): boolean {
  return (
    singleKeysOf(steps) === null ||
    allSteps(steps).some((step) => step.kind === 'read' && step.read.revision !== undefined)
  );
}
