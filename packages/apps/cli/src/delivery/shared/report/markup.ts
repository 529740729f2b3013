import { formatTable, visible } from '../../../shared/output/format.ts';

/** The markup of an output format. All text from files, keys and the cluster passes through `quote` or `block`. */
export interface Markup {
  readonly heading: (text: string) => string;
  readonly quote: (text: string) => string;
  /** Takes complete lines whose control characters are escaped. */
  readonly block: (lines: string, language: string) => string;
  readonly paragraph: (text: string) => string;
  /** Takes cells that are already marked up. */
  readonly table: (headings: readonly string[], rows: readonly (readonly string[])[]) => string;
}

export const plain: Markup = {
  heading: (text) => `${text}\n`,
  quote: visible,
  block: (lines) => lines,
  paragraph: (text) => `${text}\n`,
  table: (headings, rows) =>
    formatTable(
      rows,
      headings.map((heading, at) => ({ heading: heading.toUpperCase(), cell: (row) => row[at] ?? '' })),
    ),
};

export const markdown: Markup = {
  heading: (text) => `#### ${text}\n\n`,
  quote: (text) => {
    // GitHub's parser recognizes no code span that is empty, or whose delimiter has more than 80 backticks.
    const content = visible(text).replaceAll(/`{80}/g, escapeLastTick) || ' ';
    const ticks = ticksAround(content, 1);
    const padding = /^[` ]|[` ]$/.test(text) ? ' ' : '';
    return ticks + padding + content + padding + ticks;
  },
  block: (lines, language) => {
    // In GitHub's parser, a line of 255 backticks closes even a longer fence.
    const content = lines.replaceAll(/^ {0,3}`{255,}(?=[ \t]*$)/gm, escapeLastTick);
    const fence = ticksAround(content, 3);
    return `${fence}${language}\n${content}${fence}\n`;
  },
  paragraph: (text) => `${text}\n\n`,
  table: (headings, rows) => `${[headings, headings.map(() => '---'), ...rows].map(rowText).join('')}\n`,
};

/** A pipe ends a cell even inside a code span. */
function rowText(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |\n`;
}

function escapeLastTick(ticks: string): string {
  return `${ticks.slice(0, -1)}\\u0060`;
}

/** A run of backticks that is longer than any in the text, so that the text cannot end it. */
function ticksAround(text: string, lengthMin: number): string {
  return '`'.repeat((text.match(/`+/g) ?? []).reduce((length, run) => Math.max(length, run.length + 1), lengthMin));
}

const quoteBytesMax = 400;

/** Markdown for a text of limited size, in which no single name or message may take much room. */
export const briefMarkdown: Markup = {
  ...markdown,
  quote: (text) => markdown.quote(clip(visible(text), quoteBytesMax)),
};

export function markupOf(format: string): Markup {
  return format === 'markdown' ? briefMarkdown : plain;
}

/** Replaces the middle of a longer text by an ellipsis, because keys often differ only at their ends. It splits no character. */
export function clip(text: string, bytesMax: number): string {
  if (text.length <= bytesMax && Buffer.byteLength(text) <= bytesMax) return text;
  const tailBytes = Math.floor(bytesMax / 4);
  const [head, tail] = [Buffer.from(text.slice(0, bytesMax)), Buffer.from(text.slice(-bytesMax))];
  let [end, start] = [bytesMax - tailBytes - Buffer.byteLength('…'), tail.length - tailBytes];
  while (isContinuation(head[end])) end--;
  while (isContinuation(tail[start])) start++;
  return `${head.toString('utf8', 0, end)}…${tail.toString('utf8', start)}`;
}

function isContinuation(byte = 0): boolean {
  return (byte & 0xc0) === 0x80;
}

/** Escapes text that GitHub Actions would run as a command in a job's log: `::name::` after any indentation, and `##[name]` anywhere. */
export function withoutLogCommands(lines: string): string {
  return lines.replaceAll(/^([^\S\n]*):(?=:.*::)/gm, '$1\\u003a').replaceAll('##[', '##\\u005b');
}
