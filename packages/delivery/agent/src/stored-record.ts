import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { contentOrNull, lstatOrNull, removeTree, replaceFile, type Disk } from './disk.ts';
import { isRecordedSecrets, type RecordedSecrets } from './recorded-secrets.ts';

/** The last good stored version. */
export interface StoredRecord {
  /** The name of its directory. */
  readonly version: string;
  readonly prefix: string;
  /** The directories of the prefix that were merged. Empty for the whole prefix. */
  readonly layers: readonly string[];
  /** The region that `{region}` stood for, or null if no layer depends on it. */
  readonly home: string | null;
  /** The paths are listed, because a check or the application may add files to a version. */
  readonly paths: readonly string[];
  /** The `PrefixVersion.memory` of these values: their cluster, key versions and session tokens. Empty if 0.4 wrote the record. */
  readonly memory: string;
  /** The latest modification time that a file had, in seconds. */
  readonly mtime: number;
  /** Present if some of the files were decrypted. */
  readonly secrets?: RecordedSecrets | undefined;
}

const recordName = 'stored.json.gz';
const legacyName = 'stored.json';
const versionName = /^[\d._]*[\da-f]{32}-[\da-f]{8}$/;

/**
 * Keeps the record in the state directory. It is compressed, because each change rewrites it and it names every file.
 *
 * A directory of version 0.4 has its record in `stored.json`. Versions 0.5 to 0.8 kept a partial copy there, with the field `isMirror`.
 * The next save removes that file.
 */
export class RecordFile {
  readonly #statePath: string;
  readonly #disk: Disk;
  /** The file that holds the record, and its content. */
  #saved: { readonly path: string; readonly content: Buffer; readonly record: StoredRecord } | null = null;
  /** Whether the last save was left incomplete. */
  #isUnfinished = false;

  constructor(statePath: string, disk: Disk) {
    this.#statePath = statePath;
    this.#disk = disk;
  }

  /** The record that was last loaded or saved. */
  get record(): StoredRecord | null {
    return this.#saved?.record ?? null;
  }

  /** When that record was written, or null if its file is missing. */
  get savedMs(): number | null {
    return (this.#saved && lstatOrNull(this.#saved.path)?.mtimeMs) ?? null;
  }

  /** A damaged record counts as missing, so that the agent still starts. */
  load(): void {
    const legacy = this.#read(legacyName, (content) => content);
    this.#saved = legacy !== null && !('isMirror' in legacy.record) ? legacy : this.#read(recordName, gunzipSync);
  }

  damage(): string | null {
    if (this.#saved === null) return null;
    const { path, content } = this.#saved;
    if (contentOrNull(path)?.equals(content) === true) return null;
    return `${path} ${lstatOrNull(path) === null ? 'is missing' : 'was edited'}`;
  }

  /** Writes the record atomically, unless it is already on disk. The comparison skips `paths`, which `version` implies. */
  async save(record: StoredRecord): Promise<void> {
    const essence = (one: StoredRecord | null): string =>
      JSON.stringify([
        one?.version,
        one?.prefix,
        one?.layers,
        one?.home,
        one?.memory,
        one?.secrets?.valuesDigest,
        one?.secrets?.files.map(({ literalEscapes }) => literalEscapes),
      ]);
    if (!this.#isUnfinished && essence(record) === essence(this.record) && this.damage() === null) return;
    this.#isUnfinished = true;
    const content = gzipSync(JSON.stringify(record));
    const path = join(this.#statePath, recordName);
    await replaceFile(this.#disk, { path, draft: join(this.#statePath, 'draft') }, content);
    this.#saved = { path, content, record };
    await this.#disk.sync(this.#statePath);
    const legacyPath = join(this.#statePath, legacyName);
    if (lstatOrNull(legacyPath) !== null) {
      await removeTree(this.#disk, legacyPath);
      await this.#disk.sync(this.#statePath);
    }
    this.#isUnfinished = false;
  }

  #read(
    name: string,
    decode: (content: Buffer) => Buffer,
  ): { path: string; content: Buffer; record: StoredRecord } | null {
    const path = join(this.#statePath, name);
    const content = contentOrNull(path);
    if (content === null) return null;
    try {
      const fields = JSON.parse(decode(content).toString()) as Partial<StoredRecord>;
      const { version = '', prefix = '', paths } = fields;
      if (!versionName.test(version) || paths?.every((one) => typeof one === 'string') !== true) return null;
      if (fields.secrets !== undefined && !isRecordedSecrets(fields.secrets)) return null;
      return {
        path,
        content,
        record: { layers: [], home: null, memory: '', mtime: 0, ...fields, version, prefix, paths },
      };
    } catch {
      return null;
    }
  }
}
