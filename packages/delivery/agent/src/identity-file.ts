import { readFile } from 'node:fs/promises';
import { readText } from '@skerry/base';

/** The lines of an age identity file, whatever an editor or a secret store has done to its white space. */
export async function readIdentityLines(path: string): Promise<string[]> {
  const content = await readFile(path).catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(`the identity file ${path} cannot be read (${code})`);
  });
  try {
    return readText(content)
      .split(/\r\n?|\n/)
      .map((line) => line.trim());
  } catch {
    throw new Error(`the identity file ${path} is not UTF-8 text; save it as UTF-8, without a passphrase`);
  }
}

/**
 * Returns the keys of a file that `sops` cannot read by itself, or none if it can. One stray space or line makes `sops` ignore the whole
 * file.
 */
export async function keysThatSopsMisses(path: string): Promise<string[]> {
  const [text, lines] = await Promise.all([readFile(path, 'latin1'), readIdentityLines(path)]).catch(
    () => ['', []] as const,
  );
  const isReadable = text.split(/\r?\n/).every((line) => /^(?:#.*|AGE-[!-~]+|)$/.test(line));
  return isReadable ? [] : lines.filter((line) => /^AGE-(?:SECRET-KEY|PLUGIN)-\S+$/.test(line));
}
