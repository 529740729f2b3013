// The published build has no switch that plants a bug, so tests run their nodes from a patched copy of the bundle.
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { createTestDirectory } from '../directories.mjs';
import { checkoutRoot, skerryBin } from './cli.ts';

/** A bug that strikes when a replica applies a write of a register whose value is the text `value`. */
export type PlantedBug = { readonly value: string; readonly onlyRemote?: boolean } & (
  | { readonly kind: 'throw' | 'loop' | 'outOfMemory' }
  /** Stores `stored` in place of `value`, and leaves the entry of the region log intact. */
  | { readonly kind: 'otherBytes'; readonly stored: string }
);

/** The message of the exception that a bug of the kind `throw` throws. */
export const plantedMessage = 'planted bug';

/** The first line of `Values.#apply`, through which local, promoted and remote writes pass. */
const target = /^\s*#apply\(key, op, \{[^\n]* region = this\.#parts\.region\b[^\n]*\) \{$/gm;

/**
 * Copies this build into a new subdirectory of `directory`, plants the bugs in its server, and returns its `skerry` command.
 * Pass that as `bin` to a region or a node. Throws if the code to patch has changed.
 */
export function plantedBin(directory: string, ...bugs: readonly PlantedBug[]): string {
  const copy = createTestDirectory('planted', directory);
  cpSync(dirname(skerryBin), copy, { recursive: true, filter: (path) => basename(path) !== 'compiled' });
  symlinkSync(join(checkoutRoot, 'node_modules'), join(copy, 'node_modules'));
  const server = join(copy, 'server.cjs');
  const source = readFileSync(server, 'latin1');
  const matches = source.match(target)?.length ?? 0;
  if (matches !== 1)
    throw new Error(
      `cannot plant a bug: ${String(target)} matches the bundle ${matches} times; update planted-build.ts`,
    );
  writeFileSync(
    server,
    source.replace(target, (line) => [line, ...bugs.map(codeOf)].join('\n')),
    'latin1',
  );
  return join(copy, basename(skerryBin));
}

function codeOf(bug: PlantedBug): string {
  const conditions = [
    'op.body.type === "register" && op.body.value !== null',
    `${bytesOf(bug.value)}.equals(op.body.value)`,
    ...(bug.onlyRemote === true ? ['region !== this.#parts.region'] : []),
  ];
  return `if (${conditions.join(' && ')}) { ${effectOf(bug)} }`;
}

function effectOf(bug: PlantedBug): string {
  switch (bug.kind) {
    case 'throw':
      return `throw new TypeError("${plantedMessage}");`;
    case 'loop':
      return 'for (;;);';
    case 'outOfMemory':
      return 'for (const kept = []; ; ) kept.push(new Array(1e6).fill(0.5));';
    case 'otherBytes':
      return `op = { ...op, body: { ...op.body, value: new Uint8Array(${bytesOf(bug.stored)}) } };`;
  }
}

function bytesOf(text: string): string {
  return `Buffer.from("${Buffer.from(text).toString('hex')}", "hex")`;
}
