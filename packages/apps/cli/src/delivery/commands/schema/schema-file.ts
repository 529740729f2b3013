import { readText } from '@skerry/base';
import { lacksSchemaKeywords } from '@skerry/delivery-records';
import { CliError } from '@skerry/processes';
import type { Terminal } from '../../../shared/base/terminal.ts';
import { readTextFile } from '../../../shared/base/text-file.ts';
import { readAtMost } from '../../../shared/invocation/call-flags.ts';

/** The node has a lower limit of its own. This one keeps the wrong file from filling the memory. */
const bytesMax = 16 * 1_024 * 1_024;

/** The text of a schema in a file, or on standard input for `-`. The node parses it. */
export async function readSchemaFile(file: string, terminal: Terminal): Promise<string> {
  const name = inputName(file);
  let text: string;
  try {
    text = file === '-' ? await readInput(terminal) : readTextFile(file, bytesMax);
  } catch (error) {
    throw new CliError(`cannot read ${name}: ${(error as Error).message}`);
  }
  if (text.trim() === '') throw new CliError(`${name} is empty. To check only the syntax of values, omit the file`);
  if (lacksSchemaKeywords(text))
    throw new CliError(
      `${name} has no JSON Schema keyword, such as "type", so it would accept every value. Check that the shell did not expand --keys. To check only the syntax of values, omit the file`,
    );
  return text;
}

export function inputName(file: string): string {
  return file === '-' ? 'standard input' : file;
}

async function readInput(terminal: Terminal): Promise<string> {
  const bytes = await readAtMost(terminal.input(), bytesMax);
  if (bytes === null) throw new Error(`it is larger than the limit of ${bytesMax} bytes`);
  return readText(bytes);
}
