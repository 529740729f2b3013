import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CliError } from '@skerry/processes';

/**
 * This file stays in the data directory of a dev cluster permanently. Directories of earlier versions do not have it.
 */
const fileName = 'base-port';

/**
 * Throws if the base port has changed. Nodes know each other by their ports, so no region would become ready, and no
 * error would explain why.
 */
export function requireSamePorts(dataDir: string, basePort: number): void {
  const known = read(join(dataDir, fileName));
  if (known === null || known === basePort) return;
  throw new CliError(
    `the cluster in ${dataDir} was created with --base-port ${known}. Use that port, or create another ` +
      'cluster with --data <dir>',
  );
}

export function saveBasePort(dataDir: string, basePort: number): void {
  writeFileSync(join(dataDir, fileName), `${basePort}\n`, { mode: 0o600 });
}

function read(file: string): number | null {
  try {
    const port = Number(readFileSync(file, 'utf8'));
    return Number.isInteger(port) && port > 0 ? port : null;
  } catch {
    return null;
  }
}
