import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { StoredLogin } from '../../../packages/apps/cli/src/shared/login/login-store.ts';
import { runCli } from '../../../packages/apps/cli/src/program.ts';
import { testTerminal } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

/** One node in this process, with the role `admin`. */
export async function startCluster(): Promise<SecureRegion> {
  const secure = await SecureRegion.start(['a'], { partitions: 1 });
  await asAdmin(secure, 'access role set admin --allow read,write,watch,operate:');
  return secure;
}

export function asAdmin(secure: SecureRegion, line: string): Promise<CommandResult> {
  return skerry(secure.server.clientUrl, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: bootstrapToken } });
}

/** A person without a token, whose home directory lasts until the test ends. */
export class User {
  readonly env: Record<string, string>;
  readonly #home = createTestDirectory('login');

  constructor(secure: SecureRegion, env: Readonly<Record<string, string>> = {}) {
    this.env = { HOME: this.#home, BROWSER: 'true', SKERRY_ENDPOINTS: secure.server.clientUrl, ...env };
    onTestFinished(() => removeTestDirectory(this.#home));
  }

  /** Runs a command, and opens the first address that it prints. A page that does not return to the CLI interrupts the command. */
  async run(line: string): Promise<CommandResult> {
    const terminal = testTerminal({ env: this.env });
    let visit: Promise<void> | undefined;
    const browse = async (url: string): Promise<void> => {
      const page = await (await fetch(url)).text();
      if (page.includes('signed in to Skerry')) return;
      terminal.err(`The browser shows: ${page}`);
      terminal.interrupt();
    };
    const err = (text: string): void => {
      terminal.err(text);
      const url = /^http:\/\/127\.0\.0\.1:\S+$/m.exec(text)?.[0];
      if (url !== undefined) visit ??= browse(url);
    };
    const code = await runCli(line.split(' '), { ...terminal, err });
    await visit;
    return { code, out: terminal.printed(), err: terminal.errors() };
  }

  /** Makes the stored login due for a refresh, or expired too. */
  age(to: 'due' | 'expired'): void {
    const directory = join(this.#home, '.config', 'skerry', 'logins');
    const path = join(directory, readdirSync(directory)[0] ?? '');
    const login = JSON.parse(readFileSync(path, 'utf8')) as StoredLogin;
    writeFileSync(path, JSON.stringify({ ...login, refreshAtMs: 0, ...(to === 'expired' && { expiresAtMs: 0 }) }));
  }
}
