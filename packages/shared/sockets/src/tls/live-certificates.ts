import { statSync } from 'node:fs';
import { CertificateError, readCertificates, type CertificateFiles, type Certificates } from './certificates.ts';
import { pollFiles } from './file-poll.ts';
import { trialHandshake, type Rejections } from './trial-handshake.ts';

/** Certificates that have completed a trial handshake. */
export interface TestedCertificates extends Certificates {
  readonly rejections: Rejections;
}

/** Says why `next` must not be used, or returns null. `current` is null at the start. */
export type CertificateCheck = (next: TestedCertificates, current: TestedCertificates | null) => string | null;

export interface CertificateEvents {
  /** Called with the new certificates, which new connections use from now on. */
  readonly changed: (certificates: Certificates) => void;
  /** The changed files are unusable, so the previous certificates stay. Reported once per change or reason. */
  readonly refused: (error: Error) => void;
  /** Called at each periodic check of the files. */
  readonly polled?: () => void;
}

/**
 * The certificates of this process, reloaded when their files change. A renewal replaces one file after another, so the previous
 * certificates stay in use until the new files work together.
 */
export class LiveCertificates {
  readonly #files: CertificateFiles;
  readonly #check: CertificateCheck;
  readonly #listeners = new Set<(certificates: Certificates) => void>();
  #current: TestedCertificates;
  /** The signature (inode, size and change time) of the files that `#current` was read from. */
  #signature = '';
  #lastRefusal = '';
  #isLoading = false;
  #stopPolling: (() => void) | undefined;
  #events: CertificateEvents | null = null;

  private constructor(files: CertificateFiles, check: CertificateCheck, current: TestedCertificates) {
    this.#files = files;
    this.#check = check;
    this.#current = current;
  }

  /** Rejects with {@link CertificateError}. */
  static async open(files: CertificateFiles, check: CertificateCheck = () => null): Promise<LiveCertificates> {
    const signature = signatureOf(files);
    const live = new LiveCertificates(files, check, await load(files, check, null));
    live.#signature = signature;
    return live;
  }

  get current(): TestedCertificates {
    return this.#current;
  }

  /** Calls `use` with the current certificates, and again after each renewal. */
  follow(use: (certificates: Certificates) => void): void {
    this.#listeners.add(use);
    use(this.#current);
  }

  watch(events: CertificateEvents): void {
    this.#events = events;
    this.#stopPolling ??= pollFiles(pathsOf(this.#files), () => {
      this.#events?.polled?.();
      void this.look();
      return this.#isLoading || this.#lastRefusal !== '';
    });
  }

  /**
   * Loads changed files now, and never rejects. Unusable files are tried again at every call, because they can become usable
   * without changing: a directory's permissions are fixed, or a validity period begins.
   */
  async look(): Promise<void> {
    const signature = signatureOf(this.#files);
    if (signature === this.#signature || this.#isLoading) return;
    this.#isLoading = true;
    try {
      // Reading a pipe would block the node.
      const special = pathsOf(this.#files).find((path) => stateOf(path) === notAFile);
      if (special !== undefined) throw new CertificateError(`${special} is not a regular file`);
      const next = await load(this.#files, this.#check, this.#current);
      for (const use of this.#listeners) use(next);
      this.#current = next;
      this.#signature = signature;
      this.#lastRefusal = '';
      this.#events?.changed(next);
    } catch (error) {
      const refusal = `${signature} ${String(error)}`;
      if (refusal !== this.#lastRefusal) this.#events?.refused(error as Error);
      this.#lastRefusal = refusal;
    } finally {
      this.#isLoading = false;
    }
  }

  stop(): void {
    this.#stopPolling?.();
  }
}

async function load(
  files: CertificateFiles,
  check: CertificateCheck,
  current: TestedCertificates | null,
): Promise<TestedCertificates> {
  const certificates = readCertificates(files);
  const rejections = await trialHandshake(certificates).catch((error: unknown) => {
    throw new CertificateError(
      `a TLS handshake with the certificate in ${files.cert} fails: ${(error as Error).message}`,
    );
  });
  const next = { ...certificates, rejections };
  const problem = check(next, current);
  if (problem === null) return next;
  // The certificate of a CA has a period of validity too.
  const isUntimely = ['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'].includes(rejections.asServer ?? '');
  throw new CertificateError(problem, { isUntimely });
}

const notAFile = 'not a file';

function pathsOf({ ca, cert, key }: CertificateFiles): string[] {
  return [ca, cert, key];
}

/** Changes whenever one of the files does. */
function signatureOf(files: CertificateFiles): string {
  return pathsOf(files).map(stateOf).join(' ');
}

/** Follows symbolic links, because Kubernetes swaps the directory behind one. */
function stateOf(path: string): string {
  try {
    const stats = statSync(path);
    return stats.isFile() ? `${stats.ino}:${stats.size}:${stats.ctimeMs}` : notAFile;
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}
