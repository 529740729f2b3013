import { jsonText } from '../base/json.ts';
import type { Terminal } from '../base/terminal.ts';
import { TableText, type Column } from './format.ts';

/** Output is written in chunks of about this length. */
const pieceLength = 64 * 1_024;
/** The number of table rows that are aligned together. In later batches, a column keeps its width or grows. */
const alignedMax = 10_000;

/**
 * Streams a listing with backpressure, so that it may be larger than memory. Stops fetching when the reader closes the
 * pipe (`| head`).
 */
export async function printListing(terminal: Terminal, parts: AsyncIterable<string>): Promise<void> {
  let text = '';
  try {
    for await (const part of parts) {
      text += part;
      if (text.length < pieceLength) continue;
      terminal.out(text);
      text = '';
      await terminal.outDrained();
      if (terminal.outClosed) return;
    }
  } catch (error) {
    // Ignore errors from requests that were in progress when the reader closed the pipe.
    if (terminal.outClosed) return;
    throw error;
  }
  terminal.out(text);
}

/** One JSON array on one line. */
export async function* jsonParts<Item>(
  items: AsyncIterable<Item>,
  toJson: (item: Item) => object | Promise<object>,
): AsyncGenerator<string> {
  let before = '[';
  for await (const item of items) {
    yield `${before}${jsonText(await toJson(item))}`;
    before = ',';
  }
  yield before === '[' ? '[]\n' : ']\n';
}

export async function* tableParts<Row>(
  rows: AsyncIterable<Row>,
  columns: readonly Column<Row>[],
): AsyncGenerator<string> {
  const table = new TableText(columns);
  let lines = [table.headings];
  for await (const row of rows) {
    lines.push(table.cells(row));
    if (lines.length < alignedMax) continue;
    yield table.format(lines);
    lines = [];
  }
  yield table.format(lines);
}

/** Yields the first `count` items, and requests no more. */
export async function* firstOf<Item>(items: AsyncIterable<Item>, count: number): AsyncGenerator<Item> {
  let left = count;
  for await (const item of items) {
    yield item;
    if (--left === 0) return;
  }
}
