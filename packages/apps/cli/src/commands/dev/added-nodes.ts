import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** This file is in the data directory of a dev cluster. */
const fileName = 'added-nodes.json';

/** Returns the names of the nodes that were added at run time and still have data. They start with the other nodes. */
export function readAdded(dataDir: string): string[] {
  try {
    const names = JSON.parse(readFileSync(join(dataDir, fileName), 'utf8')) as unknown;
    if (!Array.isArray(names)) return [];
    return names.filter((name) => typeof name === 'string' && existsSync(join(dataDir, name)));
  } catch {
    return [];
  }
}

export function writeAdded(dataDir: string, names: readonly string[]): void {
  writeFileSync(join(dataDir, fileName), `${JSON.stringify(names)}\n`, { mode: 0o600 });
}
