import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { contentOrNull, lstatOrNull, replaceFile, type Disk } from './disk.ts';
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

export interface RecordOptions {
  readonly disk: Disk;
  /** If not null, the record is mirrored for version 0.4, with this file mode. */
  readonly mirroredMode: number | null;
}

const recordName = 'stored.json.gz';
const mirrorName = 'stored.json';
const versionName = /^[\d._]*[\da-f]{32}-[\da-f]{8}$/;

/**
 * Keeps the record in the state directory. It is compressed, because each change rewrites it and it names every file.
 *
 * An agent of version 0.4 reads and writes only `stored.json`, and drops the field `isMirror` when it writes. A
 * `stored.json` without that field is therefore newer than the compressed record.
 */
export class RecordFile {
  /** The version that `stored.json` names. It must exist, because an agent of version 0.4 would switch to it. */
  mirrored: string | null = null;
  readonly #statePath: string;
  readonly #options: RecordOptions;
  /** The file that holds the record, and its content. */
  #saved: { readonly path: string; readonly content: Buffer; readonly record: StoredRecord } | null = null;
  /** Whether the last save was left incomplete. */
  #isUnfinished = false;

  constructor(statePath: string, options: RecordOptions) {
    this.#statePath = statePath;
    this.#options = options;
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
    const mirror = this.#read(mirrorName, (content) => content);
    const own = this.#read(recordName, gunzipSync);
    this.mirrored = mirror?.record.version ?? null;
    this.#saved = mirror !== null && !('isMirror' in mirror.record) ? mirror : (own ?? mirror);
    this.#isUnfinished = this.#options.mirroredMode !== null && this.mirrored !== this.record?.version;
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
    this.#saved = { path: await this.#replace(recordName, content), content, record };
    await this.#options.disk.sync(this.#statePath);
    await this.#mirror(record);
    this.#isUnfinished = false;
  }

  /**
   * Copies the record to `stored.json`, for an agent of version 0.4. Usually only the field `version` changes. That
   * field has a fixed length and lies in the first disk sector, so it is overwritten in place.
   */
  async #mirror({ version, prefix, paths }: StoredRecord): Promise<void> {
    const { disk, mirroredMode: fileMode } = this.#options;
    if (fileMode === null) return;
    const path = join(this.#statePath, mirrorName);
    const start = `{"version":"${version}",`;
    const rest = JSON.stringify({ isMirror: true, prefix, fileMode, paths: paths.toSorted() }).slice(1);
    const before = contentOrNull(path)?.toString();
    if (before?.slice(start.length) !== rest) {
      await this.#replace(mirrorName, start + rest);
      await disk.sync(this.#statePath);
    } else if (!before.startsWith(start)) {
      disk.overwrite(path, start);
      await disk.sync(path);
    }
    this.mirrored = version;
  }

  async #replace(name: string, content: Uint8Array | string): Promise<string> {
    const path = join(this.#statePath, name);
    await replaceFile(this.#options.disk, { path, draft: join(this.#statePath, 'draft') }, content);
    return path;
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
