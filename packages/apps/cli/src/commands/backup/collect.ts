import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { CliError } from '@skerry/processes';
import { cannotWrite, fileOutput } from '../../shared/base/output-file.ts';
import type { Terminal } from '../../shared/base/terminal.ts';
import { visible } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import { nameOf, type ClusterNodes } from './all-nodes.ts';
import type { BackupScope } from './save.ts';
import { nodeBackupChunks, type Caller } from './save-local.ts';

/** The layout of the directory that `skerry backup collect` fills. */
export function collectionPaths(directory: string): { readonly merged: string; readonly nodes: string } {
  return { merged: join(directory, 'merged.jsonl'), nodes: join(directory, 'nodes') };
}

export interface Collection {
  readonly files: readonly string[];
  /** False if a node or a whole region could not be saved. */
  readonly isComplete: boolean;
}

/** Saves the local backup of each node that responds, and warns of the others. Throws if none could be saved. */
export async function saveAllNodes(
  { nodes, unknownRegions, ignored }: ClusterNodes,
  { directory, scope }: { readonly directory: string; readonly scope: BackupScope },
  { terminal, caller }: { readonly terminal: Terminal; readonly caller: Caller },
): Promise<Collection> {
  const paths = collectionPaths(directory);
  await createUnused(directory, paths.nodes);
  const files: string[] = [];
  const failures = unknownRegions.map((region) => `${region} was not saved: none of its nodes is known`);
  const spinner = new Spinner(terminal);
  try {
    for (const node of nodes) {
      spinner.show(`Saving ${visible(nameOf(node))}`);
      // No valid name has a plus sign, so two nodes never share a file.
      const file = join(paths.nodes, `${[node.region, node.node].map(encodeURIComponent).join('+')}.jsonl`);
      const problem = 'problem' in node ? node.problem : await download(nodeBackupChunks(node, scope, caller), file);
      caller.signal.throwIfAborted();
      if (problem === null) files.push(file);
      else failures.push(`${nameOf(node)} was not saved: ${problem}`);
    }
  } finally {
    spinner.end();
  }
  for (const text of [...ignored.map((reason) => `not saved: ${reason}`), ...failures])
    terminal.err(`Warning: ${visible(text)}\n`);
  if (files.length === 0) throw new CliError('no node could be saved. Fix the causes above, and run the command again');
  return { files, isComplete: failures.length === 0 };
}

/** Nothing is ever overwritten, because a run after the nodes were emptied would destroy the only copy of their data. */
async function createUnused(directory: string, nodesDirectory: string): Promise<void> {
  const fail = (error: unknown): never => {
    throw cannotWrite(directory, error);
  };
  const entriesOf = (path: string): Promise<string[]> =>
    readdir(path).catch((error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? [] : fail(error)));
  const others = (await entriesOf(directory)).filter((name) => join(directory, name) !== nodesDirectory);
  if (others.length > 0 || (await entriesOf(nodesDirectory)).length > 0)
    throw new CliError(`${directory} is not empty, so nothing was saved. Name a new directory`);
  await mkdir(nodesDirectory, { recursive: true, mode: 0o700 }).catch(fail);
}

/** Returns why the node did not deliver its backup, or null if it did. Throws if the file cannot be written. */
async function download(chunks: AsyncIterable<Uint8Array>, file: string): Promise<string | null> {
  const target = await fileOutput(file, false);
  let problem: string | null = null;
  async function* received(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      yield* chunks;
    } catch (error) {
      problem = error instanceof CliError ? error.message : 'the connection was lost during the backup';
    }
  }
  try {
    for await (const chunk of received()) await target.write(chunk);
    await (problem === null ? target.end() : target.abort());
    return problem;
  } catch (error) {
    await target.abort();
    throw error;
  }
}
