// Records what has passed in the release tier, so that a later run can resume.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { addCounts, noTests, summaryLine } from './counts.mjs';
import { CommandError } from './process.mjs';

/**
 * @import { Counts } from './counts.mjs'
 * @typedef {{ counts: Counts, commit: string }} ItemResult An item is a test file, or the one command of a part.
 * @typedef {{ seconds: number, items: Record<string, ItemResult> }} PartResult
 */

export class ReleaseProgress {
  #file;
  #commit;
  /** @type {Record<string, PartResult>} */
  #parts = {};

  /**
   * @param {string} file
   * @param {string} commit The code that is tested now. A resumed run may have fixed something, so results name their commit.
   */
  constructor(file, commit) {
    this.#file = file;
    this.#commit = commit;
    try {
      if (existsSync(file)) this.#parts = JSON.parse(readFileSync(file, 'utf8'));
    } catch (error) {
      throw new CommandError(`${file} cannot be read (${String(error)}). Delete it to start from the beginning.`);
    }
  }

  /** @param {string} part */
  forget(part) {
    delete this.#parts[part];
    this.#save();
  }

  /**
   * The items that have failed, have not run, or have skipped a test, for example because a program was missing.
   * @param {string} part
   * @param {readonly string[]} items
   */
  pending(part, items) {
    return items.filter((item) => {
      const counts = this.#parts[part]?.items[item]?.counts;
      return counts === undefined || counts.failed + counts.skipped > 0;
    });
  }

  /**
   * @param {string} part
   * @param {ReadonlyMap<string, Counts>} results
   * @param {number} seconds
   */
  record(part, results, seconds) {
    const result = (this.#parts[part] ??= { seconds: 0, items: {} });
    result.seconds += seconds;
    for (const [item, counts] of results) result.items[item] = { counts, commit: this.#commit };
    this.#save();
  }

  /**
   * One line for each part, and their total time.
   * @param {ReadonlyMap<string, readonly string[]>} itemsByPart
   */
  table(itemsByPart) {
    const lines = [...itemsByPart].map(([part, items]) => `${part.padEnd(12)}${this.#describe(part, items)}`);
    const seconds = [...itemsByPart.keys()].reduce((sum, part) => sum + (this.#parts[part]?.seconds ?? 0), 0);
    return [...lines, `${'total'.padEnd(12)}${Math.round(seconds)} s`];
  }

  /**
   * @param {string} part
   * @param {readonly string[]} items
   */
  #describe(part, items) {
    const results = items.flatMap((item) => this.#parts[part]?.items[item] ?? []);
    if (results.length === 0) return 'not run';
    const total = results.map(({ counts }) => counts).reduce(addCounts, noTests);
    const state = total.failed > 0 ? 'FAILED' : this.pending(part, items).length > 0 ? 'incomplete' : 'passed';
    const commits = [...new Set(results.map(({ commit }) => commit))].join(', ');
    return `${state}: ${summaryLine(total)} in ${Math.round(this.#parts[part]?.seconds ?? 0)} s, at ${commits}`;
  }

  #save() {
    mkdirSync(dirname(this.#file), { recursive: true });
    writeFileSync(`${this.#file}.new`, JSON.stringify(this.#parts));
    renameSync(`${this.#file}.new`, this.#file);
  }
}
