import { pointerOf, type Path } from '../wording.ts';

/** The text cannot be used as a JSON Schema. */
export class SchemaError extends Error {
  override readonly name = 'SchemaError';
  /** The location in the schema. */
  readonly path: Path;

  /** `problem` continues a sentence whose subject is the location. */
  constructor(path: Path, problem: string) {
    super(`${pointerOf(path) || 'the schema'} ${problem}`);
    this.path = path;
  }
}
