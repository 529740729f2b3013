import { randomUUID } from 'node:crypto';
import { createReadStream, statSync } from 'node:fs';
import { open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cannotWrite } from '../../shared/base/output-file.ts';
import type { Terminal } from '../../shared/base/terminal.ts';
import type { BackupInput } from './read.ts';

const chunkBytes = 1_024 * 1_024;

/** A file, a pipe, or standard input for `-`. */
export function backupInput(file: string, terminal: Terminal): BackupInput {
  // Standard input may be a socket, which cannot be opened by its path.
  if (file === '-' || file === '/dev/stdin') return { name: 'standard input', bytes: () => terminal.input() };
  return { name: file, bytes: () => createReadStream(file, { highWaterMark: chunkBytes }) };
}

/**
 * Like {@link backupInput}, but readable several times. The first pass copies a pipe to a temporary file, and must read
 * all of it.
 */
export async function rereadableInput(
  file: string,
  terminal: Terminal,
): Promise<BackupInput & { readonly close: () => Promise<void> }> {
  const input = backupInput(file, terminal);
  if (input.name === file && statSync(file, { throwIfNoEntry: false })?.isFile() !== false)
    return { ...input, close: () => Promise.resolve() };
  const path = join(tmpdir(), `skerry-backup-${randomUUID()}`);
  const fail = (error: unknown): never => {
    throw cannotWrite(`a temporary copy of the backup in ${tmpdir()} (TMPDIR)`, error);
  };
  const copy = await open(path, 'wx+', 0o600).catch(fail);
  // The copy holds secrets, so it must disappear no matter how this process exits.
  await unlink(path);
  let isCopied = false;
  async function* bytes(): AsyncGenerator<Uint8Array, void, undefined> {
    if (isCopied) return yield* copy.createReadStream({ start: 0, autoClose: false, highWaterMark: chunkBytes });
    for await (const chunk of input.bytes()) {
      await copy.writeFile(chunk).catch(fail);
      yield chunk;
    }
    isCopied = true;
  }
  return { name: input.name, bytes, close: () => copy.close() };
}
