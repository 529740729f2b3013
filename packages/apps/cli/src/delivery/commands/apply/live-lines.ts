import type { Terminal } from '../../../shared/base/terminal.ts';

const sizeDefault = { columns: 80, rows: 24 };

/** Lines at the bottom of a terminal that are redrawn in place. The cursor rests below them. All lines must be free of control characters. */
export class LiveLines {
  readonly #terminal: Terminal;
  /** The lines on the screen. None is wide enough to wrap, so each takes one row. */
  #drawn: readonly string[] = [];

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Replaces the live lines, and prints the lasting lines above them. */
  draw(live: readonly string[], lasting: readonly string[] = []): void {
    const { columns, rows } = this.#terminal.errSize ?? sizeDefault;
    // The cursor cannot move up to a row that has scrolled off the screen.
    const room = Math.max(1, rows - 1);
    const shown = live.length <= room ? live : [...live.slice(0, room - 1), `and ${live.length - room + 1} more`];
    const lines = shown.map((line) => cutToWidth(line, columns - 1));
    if (lasting.length === 0 && lines.join('\n') === this.#drawn.join('\n')) return;
    // Erase row by row, because tmux copies the screen to its history when all of it is erased with one command.
    const erase = '\r\u001b[A\u001b[K'.repeat(this.#drawn.length);
    this.#drawn = lines;
    this.#terminal.err(erase + [...lasting, ...lines].map((line) => `${line}\n`).join(''));
  }

  /**
   * Moves the cursor to the start of an empty row, in case another process left it in the middle of a row. A full row
   * of spaces wraps only in that case, so no blank row is added.
   */
  startRow(): void {
    this.#terminal.err(`${' '.repeat((this.#terminal.errSize ?? sizeDefault).columns)}\r`);
  }
}

/** Counts two columns for every character that may be wide, because a line that is cut too early does no harm. */
function cutToWidth(line: string, columns: number): string {
  let [kept, width] = ['', 0];
  for (const character of line) {
    width += character < '\u1100' ? 1 : 2;
    if (width > columns) return `${kept}…`;
    if (width < columns) kept += character;
  }
  return line;
}
