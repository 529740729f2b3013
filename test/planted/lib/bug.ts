import type { SimulatorSeed } from '../../support/simulator-seeds.ts';

/** The seed or test of CI that must fail with a mutation. */
export type Detector = SeedDetector | TestDetector;

export interface SeedDetector extends SimulatorSeed {
  readonly kind: 'seed';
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

/** Names the run `npm run sim -- --seed NUMBER FLAGS`, which `test/support/simulator-seeds.ts` must list. */
export function seed(number: number, flags = ''): SeedDetector {
  return { kind: 'seed', seed: number, flags };
}

export function test(file: string, title: string): TestDetector {
  return { kind: 'test', file, title };
}

/** Returns the expression that names the detector in a `bugs-*.ts` file. */
export function detectorText(detector: Detector): string {
  if (detector.kind === 'test') return `test('${detector.file}', ${JSON.stringify(detector.title)})`;
  return detector.flags === '' ? `seed(${detector.seed})` : `seed(${detector.seed}, '${detector.flags}')`;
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
