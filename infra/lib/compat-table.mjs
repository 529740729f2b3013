/**
 * What `test/compat/lib/scenario.ts` attaches to a test.
 * @typedef {object} CompatMeta
 * @property {string} client
 * @property {string} version
 * @property {string} scenario
 * @property {'real' | 'skerry' | 'both'} server The server that the test runs against.
 * @property {readonly string[]} needs
 * @property {string} [detail]
 */

/** @import { Report } from './report.mjs' */

/**
 * The tests in the report that belong in the table, ordered by file.
 * @param {Report | null} report
 */
export function compatTests(report) {
  return (report ?? [])
    .toSorted((a, b) => a.path.localeCompare(b.path))
    .flatMap((file) => file.tests)
    .flatMap(({ status, meta }) => (meta.compat === undefined ? [] : [{ status, ...meta.compat }]));
}

/**
 * A Markdown table with one row per scenario. A dash marks a scenario that does not apply to a server.
 * @param {Report | null} report
 */
export function compatTable(report) {
  /** @type {Map<string, string[]>} */
  const rows = new Map();
  for (const { client, version, scenario, server, status, detail } of compatTests(report)) {
    const key = `${client} ${scenario}`;
    const row = rows.get(key) ?? [client, version, scenario, '-', '-'];
    rows.set(key, row);
    const result = status === 'failed' ? 'FAILED' : status;
    const cell = detail === undefined ? result : `${result} (${detail})`;
    if (server === 'real') row[3] = cell;
    else row[4] = cell;
    if (server === 'both') row[3] = result === 'skipped' ? result : 'reference';
  }
  const header = ['client', 'version', 'scenario', 'real server', 'Skerry'];
  const body = [...rows.values()];
  const widths = header.map((title, column) => Math.max(title.length, ...body.map((row) => row[column]?.length ?? 0)));
  return [header, widths.map((width) => '-'.repeat(width)), ...body]
    .map((row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`)
    .join('\n');
}
