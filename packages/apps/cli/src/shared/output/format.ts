import { utf8Decode } from '@skerry/base';
import { jsonText } from '../base/json.ts';

export type OutputFormat = 'json' | 'table';

/** A table column: its heading, and a function that returns its cell for a row. */
export interface Column<Row> {
  readonly heading: string;
  readonly cell: (row: Row) => string | number | null;
  /** Set for numeric columns. */
  readonly alignRight?: boolean;
}

/** Formats rows under headings, with columns two spaces apart and a final newline. Control characters are escaped. */
export function formatTable<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): string {
  const table = new TableText(columns);
  return table.format([table.headings, ...rows.map((row) => table.cells(row))]);
}

/** Formats a table in one or more batches. Each column is as wide as its widest cell so far. */
export class TableText<Row> {
  readonly #columns: readonly Column<Row>[];
  readonly #widths: number[];

  constructor(columns: readonly Column<Row>[]) {
    this.#columns = columns;
    this.#widths = columns.map(() => 0);
  }

  get headings(): readonly string[] {
    return this.#columns.map(({ heading }) => heading);
  }

  cells(row: Row): readonly string[] {
    return this.#columns.map(({ cell }) => cellText(cell(row)));
  }

  format(lines: readonly (readonly string[])[]): string {
    for (const line of lines) {
      for (const [i, text] of line.entries()) this.#widths[i] = Math.max(this.#widths[i] ?? 0, text.length);
    }
    return lines
      .map(
        (line) =>
          `${line
            .map((text, i) => this.#pad(text, i))
            .join('  ')
            .trimEnd()}\n`,
      )
      .join('');
  }

  #pad(text: string, column: number): string {
    const width = this.#widths[column] ?? 0;
    return this.#columns[column]?.alignRight === true ? text.padStart(width) : text.padEnd(width);
  }
}

function cellText(value: string | number | null): string {
  if (value === null) return '-';
  return visible(String(value));
}

/** Escapes control characters, so that a key or a value can neither break a table nor control the terminal. */
export function visible(text: string): string {
  // eslint-disable-next-line no-control-regex -- control characters are what this function is about
  return text.replace(/[\u0000-\u001f\u007f-\u009f\u2028\u2029]/g, (character) => {
    const short = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }[character];
    return short ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}

/** Truncates `text` to `lengthMax` characters, with an ellipsis if it was longer. */
export function shorten(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1)}…`;
}

/** One JSON document on one line. */
export function formatJson(value: unknown): string {
  return `${jsonText(value)}\n`;
}

/** Represents bytes in JSON without loss: as `value` if they are valid UTF-8, and otherwise as `valueBase64`. */
export function jsonValue(bytes: Uint8Array | null): { value: string | null } | { valueBase64: string } {
  if (bytes === null) return { value: null };
  const value = utf8Decode(bytes);
  return value === null ? { valueBase64: Buffer.from(bytes).toString('base64') } : { value };
}

/** Formats a count with its noun, such as `1 key` or `3 keys`. */
export function countOf(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`;
}
