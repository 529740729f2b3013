import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium, type Browser } from 'playwright-core';

/**
 * Null if there is no Chromium on PATH. `SKERRY_CHROMIUM` names another one. The headless shell comes first, because the full
 * browser also runs its own user interface, which doubles the CPU time.
 */
export const chromiumPath: string | null =
  process.env['SKERRY_CHROMIUM'] ?? find('chromium-headless-shell') ?? find('chromium') ?? find('google-chrome');

function find(program: string): string | null {
  const files = (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, program));
  return (
    files.find((file) => {
      try {
        accessSync(file, constants.X_OK);
        return true;
      } catch {
        return false;
      }
    }) ?? null
  );
}

/** It speaks to the cluster under test and to nobody else. */
export const chromiumArgs: readonly string[] = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-quic',
  '--no-first-run',
  // Without a GPU, Chromium would emulate one on the CPU.
  '--disable-gpu',
  '--disable-software-rasterizer',
];

export function launch(): Promise<Browser> {
  return chromium.launch({ executablePath: chromiumPath ?? '', args: [...chromiumArgs] });
}
