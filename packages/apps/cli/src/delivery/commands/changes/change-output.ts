import { changeText, type ChangeLine } from '@skerry/delivery';
import { formatJson, visible, type OutputFormat } from '../../../shared/output/format.ts';

interface ShownChange extends ChangeLine {
  readonly cursor?: string;
  /** A command that prints the values of the change. */
  readonly values?: string;
}

/** Matches the characters that JSON leaves unescaped, although they control a terminal or end a line for some readers. */
const unescapedControls = /[\u007f-\u009f\u2028\u2029]/g;
/** Matches the characters that reverse the text after them, by which a message could pass for another author's. */
const directionControls = /[\u202a-\u202e\u2066-\u2069]/g;

/** One line of `skerry changes`. In text, the command for the values follows on a line of its own. */
export function changeOutput(line: ShownChange, output: OutputFormat): string {
  const { kind, timeMs, cursor, values, ...rest } = line;
  const time = timeMs === null ? null : new Date(timeMs).toJSON();
  const text = plain(changeText(line));
  if (output === 'json')
    return formatJson({ kind, time, ...rest, text, values, cursor }).replace(unescapedControls, escaped);
  const cells = line.gap === null ? [time, plain(line.region ?? '-'), text] : [text];
  if (cursor !== undefined) cells.push(`cursor=${cursor}`);
  return `${cells.join('  ')}\n${values === undefined ? '' : `  Values: ${plain(values)}\n`}`;
}

function plain(text: string): string {
  return visible(text).replace(directionControls, escaped);
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
