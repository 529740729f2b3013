/** The stored plan or test of CI that must fail with a mutation. */
export type Detector = PlanDetector | TestDetector;

export interface PlanDetector {
  readonly kind: 'plan';
  readonly name: string;
}

export interface TestDetector {
  readonly kind: 'test';
  /** The path from the repository's root. */
  readonly file: string;
  /** The title as the source has it. With placeholders such as `%i`, it names every case of a table. */
  readonly title: string;
}

/** A replacement in production code. `find` must occur exactly once in the file. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A bug that is applied to a copy of the sources, to prove that CI would catch it. */
export interface PlantedBug {
  readonly name: string;
  /** The bug in a sentence: what the code does wrong with it. */
  readonly what: string;
  readonly edits: readonly Edit[];
  readonly caughtBy: Detector;
}

/**
 * Names a file in `test/plans/core` or `test/plans/ci`. For a new mutation, name only the simulator's options, such as
 * `bank+splits`, and run `npm run planted -- --find NAME`.
 */
export function plan(name: string): PlanDetector {
  return { kind: 'plan', name };
}

export function test(file: string, title: string): TestDetector {
  return { kind: 'test', file, title };
}

/** Returns the expression that names the detector in a `bugs-*.ts` file. */
export function detectorText(detector: Detector): string {
  if (detector.kind === 'test') return `test('${detector.file}', ${JSON.stringify(detector.title)})`;
  return `plan('${detector.name}')`;
}

export function editedFiles({ edits }: PlantedBug): string[] {
  return [...new Set(edits.map(({ file }) => file))];
}

export class PatchError extends Error {
  override readonly name = 'PatchError';
}

/** `text` with the edit made. Throws {@link PatchError} unless `find` is there exactly once. */
export function plant(text: string, { file, find, replace }: Edit): string {
  const parts = text.split(find);
  if (parts.length !== 2) {
    throw new PatchError(
      `${file} has ${parts.length - 1} places like this one, not one; the planted bug must follow the code:\n${find}`,
    );
  }
  return parts.join(replace);
}
