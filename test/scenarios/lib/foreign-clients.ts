import { execFile, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { besideSources } from './beside-sources.ts';

const run = promisify(execFile);
const installMsMax = 300_000;
const clientMsMax = 120_000;

/**
 * Common third-party HTTP clients, installed from their registries into a separate directory under `node_modules`, so
 * that they do not become dependencies of Skerry.
 */
export class ForeignClients {
  /** Their scripts run there. */
  readonly folder: string;
  /** Why the clients of a language are not here. */
  readonly #absent = new Map<Language, string>();

  private constructor(folder: string) {
    this.folder = folder;
  }

  /** Installs those of these languages; the second time, what is there is only looked at. */
  static async install(languages: readonly Language[]): Promise<ForeignClients> {
    const sources = besideSources('../http/http-clients');
    const folder = join(dirname(besideSources('../../../package.json')), 'node_modules', '.cache', 'http-clients');
    mkdirSync(folder, { recursive: true });
    cpSync(sources, folder, { recursive: true });
    const clients = new ForeignClients(folder);
    for (const language of languages) {
      const why = await clients.#prepare(language);
      if (why !== null) clients.#absent.set(language, why);
    }
    return clients;
  }

  /** null: they are here. */
  whyAbsent(language: Language): string | null {
    return this.#absent.get(language) ?? null;
  }

  /** The path of a program that came from PyPI. */
  python(program: string): string {
    return join(this.folder, 'python', 'bin', program);
  }

  /**
   * Runs a program in the clients' directory and resolves to its standard output. Rejects with its error output if it
   * fails.
   */
  async run(program: string, args: readonly string[], msMax = clientMsMax): Promise<string> {
    try {
      const { stdout } = await run(program, args, {
        cwd: this.folder,
        timeout: msMax,
        maxBuffer: 64 * 1_024 * 1_024,
        // A proxy of the machine is not asked for what is on it.
        env: {
          // `test/support/vitest/system.ts` has set these certificates aside, but npm needs them.
          NODE_EXTRA_CA_CERTS: process.env['SKERRY_TEST_EXTRA_CA_CERTS'],
          ...process.env,
          NO_PROXY: '127.0.0.1',
          no_proxy: '127.0.0.1',
          PYTHONPATH: this.folder,
        },
      });
      return stdout;
    } catch (error) {
      const { stderr, stdout, message } = error as Error & { readonly stderr?: string; readonly stdout?: string };
      throw new Error([stderr, stdout].find((text) => text !== undefined && text !== '') ?? message, { cause: error });
    }
  }

  async #prepare(language: Language): Promise<string | null> {
    const { program, install } = languages[language];
    if (spawnSync(program, [versionFlag(language)]).status !== 0) return `${program} is not on this machine`;
    try {
      for (const [command, ...args] of install) await this.run(command, args, installMsMax);
      return null;
    } catch (error) {
      return `they could not be installed: ${(error as Error).message.trim().split('\n').at(-1)}`;
    }
  }
}

export type Language = 'shell' | 'node' | 'python' | 'go';

const languages: Readonly<
  Record<Language, { readonly program: string; readonly install: readonly (readonly [string, ...string[]])[] }>
> = {
  shell: { program: 'curl', install: [] },
  node: { program: 'npm', install: [['npm', 'install', '--no-audit', '--no-fund', '--no-package-lock']] },
  python: {
    program: 'python3',
    install: [
      ['python3', '-m', 'venv', 'python'],
      ['python/bin/pip', 'install', '--quiet', '--disable-pip-version-check', '--requirement', 'requirements.txt'],
    ],
  },
  go: { program: 'go', install: [] },
};

function versionFlag(language: Language): string {
  return language === 'go' ? 'version' : '--version';
}
