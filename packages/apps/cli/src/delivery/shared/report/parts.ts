import { partitionPoint } from '@skerry/base';
import { countOf } from '../../../shared/output/format.ts';
import { clip, withoutLogCommands, type Markup } from './markup.ts';

/** A piece of a report that can be shortened. Each of its forms is complete markup, and says what it leaves out. */
export interface Part {
  readonly whole: string;
  /** The part is not worth showing in less room than this. */
  readonly bytesMin: number;
  /** Returns a form of at most `bytesMax` bytes, which must be at least `bytesMin`. */
  readonly within: (bytesMax: number) => string;
}

export interface ListOptions {
  /** The name of one item, such as `line`. */
  readonly noun: string;
  /** It must leave room for the note about omitted items. */
  readonly bytesMin: number;
}

export function fixedPart(text: string): Part {
  return { whole: text, bytesMin: Buffer.byteLength(text), within: () => text };
}

function elasticPart(whole: string, bytesMin: number, shorten: (bytesMax: number) => string): Part {
  const bytes = Buffer.byteLength(whole);
  return {
    whole,
    bytesMin: Math.min(bytes, bytesMin),
    within: (bytesMax) => (bytes <= bytesMax ? whole : shorten(bytesMax)),
  };
}

/** The text of as many items as fit, by bisection. Each item takes at least one byte. */
function longestText(count: number, bytesMax: number, textOf: (count: number) => string): string {
  return textOf(partitionPoint(Math.min(count, bytesMax), (at) => Buffer.byteLength(textOf(at + 1)) <= bytesMax));
}

/** A paragraph that lists names after a label. */
export function namesPart(markup: Markup, label: string, names: readonly string[]): Part {
  const quoted = names.map(markup.quote);
  const textOf = (count: number): string => {
    const rest = count === names.length ? [] : [`${names.length - count} not shown`];
    return markup.paragraph(`${label} ${[...quoted.slice(0, count), ...rest].join(', ')}`);
  };
  return elasticPart(textOf(names.length), 300, (bytesMax) => longestText(names.length, bytesMax, textOf));
}

/** Paragraphs that are already marked up. */
export function paragraphsPart(markup: Markup, texts: readonly string[], { noun, bytesMin }: ListOptions): Part {
  const textOf = (count: number): string =>
    texts.slice(0, count).map(markup.paragraph).join('') + omissionText(markup, texts.length - count, noun);
  return elasticPart(textOf(texts.length), bytesMin, (bytesMax) => longestText(texts.length, bytesMax, textOf));
}

/** The first row has the headings. */
export function tablePart(
  markup: Markup,
  [headings = [], ...rows]: readonly (readonly string[])[],
  { noun, bytesMin }: ListOptions,
): Part {
  const textOf = (count: number): string =>
    markup.table(headings, rows.slice(0, count)) + omissionText(markup, rows.length - count, noun);
  return elasticPart(textOf(rows.length), bytesMin, (bytesMax) => longestText(rows.length, bytesMax, textOf));
}

/** Keeps a part from taking more than `bytesMax` of a comment, even if there is room. */
export function boundedPart(part: Part, bytesMax: number): Part {
  return { ...part, within: (bytes) => part.within(Math.min(bytes, bytesMax)) };
}

/** A code block. Each item is one or more lines whose control characters are escaped, without the last newline. */
export function blockPart(
  markup: Markup,
  items: readonly string[],
  { noun, bytesMin, language = 'text' }: ListOptions & { readonly language?: string },
): Part {
  const blockOf = (shown: readonly string[]): string =>
    shown.length === 0 ? '' : markup.block(withoutLogCommands(`${shown.join('\n')}\n`), language);
  return elasticPart(blockOf(items), bytesMin, (bytesMax) => {
    // One long line must leave room for others, and a line of backticks also needs two fences of its length.
    const lineBytesMax = Math.max(120, Math.floor(bytesMax / 8));
    const clipped: string[] = [];
    let length = 0;
    for (const item of items) {
      if (length > bytesMax) break;
      const text = item.replaceAll(/[^\n]+/g, (line) => clip(line, lineBytesMax));
      clipped.push(text);
      length += text.length + 1;
    }
    return longestText(clipped.length, bytesMax, (count) => {
      const shown = clipped.slice(0, count);
      const cut = shown.filter((text, at) => text !== items[at]).length;
      const note = cut === 0 ? '' : markup.paragraph(`Shortened at the ellipsis: ${countOf(cut, `long ${noun}`)}.`);
      return blockOf(shown) + note + omissionText(markup, items.length - count, noun);
    });
  });
}

function omissionText(markup: Markup, count: number, noun: string): string {
  return count === 0 ? '' : markup.paragraph(`Not shown: ${countOf(count, `more ${noun}`)}.`);
}
