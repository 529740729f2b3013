/** A table of Markdown whose columns are aligned, so that it reads in a terminal as well. */
export function textTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const cells = [header, ...rows].map((row) => row.map((cell) => cell.replaceAll('|', '\\|')));
  const widths = header.map((_, column) => Math.max(3, ...cells.map((row) => (row[column] ?? '').length)));
  const line = (row: readonly string[]): string =>
    `| ${widths.map((width, column) => (row[column] ?? '').padEnd(width)).join(' | ')} |`;
  const rule = `| ${widths.map((width) => '-'.repeat(width)).join(' | ')} |`;
  return [line(cells[0] as string[]), rule, ...cells.slice(1).map(line)].join('\n');
}

/** A {@link textTable} without the columns that are empty in every row. */
export function filledTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const isFilled = header.map((_, column) => rows.some((row) => (row[column] ?? '') !== ''));
  const filled = (row: readonly string[]): string[] => row.filter((_, column) => isFilled[column]);
  return textTable(filled(header), rows.map(filled));
}
