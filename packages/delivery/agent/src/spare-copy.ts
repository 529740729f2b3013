import { join } from 'node:path';
import { ByteReader, ByteWriter, equalBytes } from '@skerry/base';
import { decryptedName } from '@skerry/delivery-records';
import { contentOrNull, lstatOrNull, removeTree, type Disk } from './disk.ts';
import { digestOf, type FileSet } from './file-set.ts';

/** The log is rewritten once it is larger than twice the size of the files plus this many bytes. */
const slackBytes = 64 * 1_024;

/**
 * A private copy of the stored values, which is never decrypted. The agent uses it to restore files that were damaged
 * while the agent was not running. Other version directories cannot serve as a backup, because versions share their
 * files through hard links.
 *
 * The copy is a log of changes, so that one changed file costs only its own bytes. It is optional and is not synced, so
 * the agent uses it only if it has the digest of the recorded version.
 */
export class SpareCopy {
  readonly #path: string;
  readonly #disk: Disk;
  /** What the log holds, and its size. Null until it has been read. */
  #logged: { readonly files: FileSet; readonly bytes: number } | null = null;

  constructor(statePath: string, disk: Disk) {
    this.#path = join(statePath, 'spare-copy');
    this.#disk = disk;
  }

  /** Returns null unless the copy has this digest. */
  read(digest: string): FileSet | null {
    const { files } = this.#load();
    return digestOf(files) === digest ? files : null;
  }

  /** Never rejects. After a failure the copy is removed, so that it takes no space from the versions. */
  async update(files: FileSet): Promise<void> {
    try {
      const logged = this.#logged ?? this.#load();
      const changes = encodeChanges(logged.files, files);
      let bytes = logged.bytes + changes.length;
      const isCompact = bytes <= 2 * sizeOf(files) + slackBytes && !gainsEncryptedFile(logged.files, files);
      if (lstatOrNull(this.#path)?.size === logged.bytes && isCompact) {
        if (changes.length > 0) this.#disk.append(this.#path, changes);
      } else {
        const all = encodeChanges(new Map(), files);
        await removeTree(this.#disk, this.#path);
        this.#disk.create(this.#path, all, 0o600);
        bytes = all.length;
      }
      this.#logged = { files, bytes };
    } catch {
      this.#logged = null;
      await removeTree(this.#disk, this.#path).catch(() => {});
    }
  }

  #load(): { readonly files: FileSet; readonly bytes: number } {
    const content = contentOrNull(this.#path) ?? new Uint8Array();
    const files = new Map<string, Uint8Array>();
    try {
      applyChanges(new ByteReader(content), files);
      return { files, bytes: content.length };
    } catch {
      // The log is damaged. A size of -1 matches no file, so the next update rewrites the log.
      return { files, bytes: -1 };
    }
  }
}

/** True if `after` adds an encrypted file. The log must then be rewritten, because it may hold that file's plain form. */
function gainsEncryptedFile(before: FileSet, after: FileSet): boolean {
  return [...after.keys()].some((path) => !before.has(path) && decryptedName(path) !== path);
}

/** Reads the rest of the input, which `encodeChanges` wrote. Throws if it is damaged. */
export function applyChanges(reader: ByteReader, files: Map<string, Uint8Array>): void {
  while (reader.remaining > 0) {
    const path = reader.text();
    if (reader.bool()) files.set(path, reader.bytes());
    else files.delete(path);
  }
}

export function encodeChanges(before: FileSet, after: FileSet): Uint8Array {
  const writer = new ByteWriter();
  for (const path of before.keys()) if (!after.has(path)) writer.text(path).bool(false);
  for (const [path, content] of after) {
    const old = before.get(path);
    if (old !== content && (old === undefined || !equalBytes(old, content)))
      writer.text(path).bool(true).bytes(content);
  }
  return writer.finish();
}

function sizeOf(files: FileSet): number {
  return [...files].reduce((sum, [path, content]) => sum + Buffer.byteLength(path) + content.length + 8, 0);
}
