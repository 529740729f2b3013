import { messageOf } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import { encryptionFormats, type EncryptionFormat } from '@skerry/protocol';
import type { Raw } from '@skerry/recipes/copy';
import { judge, type Terms } from './validate-entries.ts';
import { describeIssues, type ConfigIssue } from '../values/schema.ts';
import { Decrypter, DecryptionError, noSecrets, withPlaintext, type Decrypt, type Secrets } from '../values/secrets.ts';
import { waitAtMost } from '../timing.ts';
import { versionOf, type Version } from '../values/version.ts';

/** The result of a version that passed validation. */
export interface Valid<T> {
  readonly value: T;
  readonly secrets: Secrets;
  /** Equal for equal plaintext. It never leaves the process, because a weak password can be guessed from its digest. */
  readonly plaintextDigest: string;
}

/** Why a version cannot be used. With a `decrypt` function, only `revealIssues` can quote a value. */
export interface Invalid {
  readonly description: string;
  readonly issues: readonly ConfigIssue[];
  readonly revealIssues?: () => readonly ConfigIssue[];
  /** False if the same values may pass later, because it was their decryption that failed. */
  readonly isFinal: boolean;
}

export interface ValidatorOptions<T> extends Terms<T> {
  readonly decrypt: Decrypt | undefined;
  readonly decryptTimeoutMs: number;
  readonly runtime: Runtime;
}

/** Turns a version into the value of a binding: it decrypts, parses and validates. */
export class Validator<T> {
  readonly #terms: Terms<T>;
  readonly #decrypter: Decrypter | null;

  constructor({ decrypt, decryptTimeoutMs, runtime, ...terms }: ValidatorOptions<T>) {
    if (decrypt !== undefined && typeof decrypt !== 'function') throw new TypeError('decrypt must be a function');
    if (!(decryptTimeoutMs > 0)) throw new TypeError(`decryptTimeoutMs must be positive, but is ${decryptTimeoutMs}`);
    this.#terms = terms;
    this.#decrypter =
      decrypt === undefined ? null : new Decrypter(limited(decrypt, runtime, decryptTimeoutMs), encryptionFormats);
  }

  /** The formats that the binding decrypts. */
  get formats(): readonly EncryptionFormat[] {
    return this.#decrypter?.formats ?? [];
  }

  /** Values that `known` has are not decrypted again. */
  async validate(version: Version, known: readonly Valid<T>[], signal: AbortSignal): Promise<Valid<T> | Invalid> {
    const { binding } = this.#terms;
    if (this.#decrypter === null) {
      const verdict = await judge(this.#terms, version.entries);
      if ('value' in verdict) return { ...verdict, secrets: noSecrets, plaintextDigest: version.digest };
      return { ...verdict, description: describeIssues(verdict.issues), isFinal: true };
    }
    // The entry of a single key has an empty name, so the key says whether it is encrypted.
    const named = 'key' in binding ? renamed(version.entries, binding.key) : version.entries;
    const earlier = known.map(({ secrets }) => secrets);
    let secrets: Secrets;
    try {
      secrets = await this.#decrypter.open(named, earlier, signal);
    } catch (error) {
      return undecryptable(error);
    }
    const opened = withPlaintext(named, secrets);
    const entries = 'key' in binding ? renamed(opened, '') : opened;
    const verdict = await judge(this.#terms, entries);
    if ('issues' in verdict) return concealed(verdict.issues, 'key' in binding ? new Map() : entries);
    return { ...verdict, secrets, plaintextDigest: versionOf(entries).digest };
  }
}

function renamed(entries: ReadonlyMap<string, Raw>, name: string): ReadonlyMap<string, Raw> {
  return new Map(Array.from(entries.values(), (raw) => [name, raw]));
}

class DecryptionTimeout extends Error {}

/** Gives up on a call after the time limit or an abort, even if the function ignores its signal. */
function limited(decrypt: Decrypt, runtime: Runtime, timeoutMs: number): Decrypt {
  return async (ciphertext, value) => {
    const over = new AbortController();
    const call = (async () => decrypt(ciphertext, { ...value, signal: over.signal }))();
    const aborted = new Promise((resolve) => value.signal.addEventListener('abort', resolve, { signal: over.signal }));
    await waitAtMost(runtime, timeoutMs, Promise.race([call, aborted]));
    const late = Promise.reject(new DecryptionTimeout(`it took longer than ${timeoutMs} ms`));
    return Promise.race([call, late]).finally(() => over.abort());
  };
}

/** The errors of a decryption library can quote the key, or a value that was stored unencrypted. */
function undecryptable(error: unknown): Invalid {
  const failure = error instanceof DecryptionError ? error : null;
  const subject = failure === null ? 'the values' : JSON.stringify(failure.valueName);
  const description = failure?.cause instanceof DecryptionTimeout ? failure.message : `cannot decrypt ${subject}`;
  return {
    description,
    issues: [{ path: [], message: description }],
    revealIssues: () => [{ path: [], message: messageOf(error) }],
    isFinal: false,
  };
}

/** Parsers and schemas quote values in their messages and paths, so only the names of the entries remain. */
function concealed(all: readonly ConfigIssue[], entries: ReadonlyMap<string, Raw>): Invalid {
  const names = new Set(all.map(({ path: [name = ''] }) => (entries.has(name) ? name : '')));
  const issues = Array.from(names, (name) => {
    const raw = entries.get(name);
    const message = raw?.kind === 'unreadable' ? raw.why : 'failed validation';
    return { path: name === '' ? [] : [name], message };
  });
  return { description: describeIssues(issues), issues, revealIssues: () => all, isFinal: true };
}
