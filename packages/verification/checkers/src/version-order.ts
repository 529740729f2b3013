import type { LinearizedSet } from './configurations.ts';
import { outputOf, type Model, type Operation } from './model.ts';
import { compareVersions, type Version } from './version.ts';

/**
 * Orders the operations of a partition by the versions in their responses, lowest first. An operation cannot follow one
 * with a higher version ({@link Model.versionOf}), so the search abandons an order as soon as it skips such an
 * operation. Otherwise the search would fail only at that operation's return, after trying all 2^n subsets of the n
 * concurrent writes.
 */
export class VersionOrder {
  /** Indexes of the operations, by version. */
  readonly #rising: readonly number[];
  readonly #positions = new Map<number, number>();
  readonly #versions: readonly (Version | undefined)[];
  readonly #linearized: LinearizedSet;
  /** The first position in {@link #rising} whose operation is not linearized. */
  #lowest = 0;

  constructor(versions: readonly (Version | undefined)[], linearized: LinearizedSet) {
    this.#versions = versions;
    this.#linearized = linearized;
    this.#rising = versions
      .flatMap((version, index) => (version === undefined ? [] : [{ version, index }]))
      .sort((a, b) => compareVersions(a.version, b.version))
      .map(({ index }) => index);
    for (const [position, index] of this.#rising.entries()) this.#positions.set(index, position);
  }

  /** Returns an unplaced operation with a lower version than `index`, which could never be placed after it, or null. */
  skippedBy(index: number): number | null {
    const version = this.#versions[index];
    const lowest = this.#rising[this.#lowest];
    if (version === undefined || lowest === undefined) return null;
    const lowestVersion = this.#versions[lowest] as Version;
    return compareVersions(lowestVersion, version) < 0 ? lowest : null;
  }

  /** Call this after operation `index` has been linearized. */
  placed(index: number): void {
    if (this.#rising[this.#lowest] !== index) return;
    while (this.#lowest < this.#rising.length && this.#linearized.has(this.#rising[this.#lowest] as number)) {
      this.#lowest++;
    }
  }

  /** Call this when the search backtracks over operation `index`. */
  takenBack(index: number): void {
    this.#lowest = Math.min(this.#lowest, this.#positions.get(index) ?? this.#lowest);
  }
}

/** Returns each operation's version, or undefined if no response reported one. */
export function versionsOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): (Version | undefined)[] {
  return operations.map((operation) => {
    const output = outputOf(operation);
    return output === null ? undefined : model.versionOf(output);
  });
}
