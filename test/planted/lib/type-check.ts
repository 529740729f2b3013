import { join } from 'node:path';
import { editedFiles, type PlantedBug } from './bug.ts';
import { runChild } from './child.ts';
import type { WorkingCopy } from './working-copy.ts';

/** The compiler prints nothing until it ends, and may have to rebuild every package on a busy machine. */
const compileMsMax = 1_800_000;

/** Returns the error of each mutation that does not apply or compile, by name. Mutations of distinct files compile together. */
export async function typeErrors(mutations: readonly PlantedBug[], copy: WorkingCopy): Promise<Map<string, string>> {
  const errors = new Map<string, string>();
  const batches = batchesOf(mutations);
  for (let batch = batches.pop(); batch !== undefined; batch = batches.pop()) {
    const error = await compile(batch, copy);
    if (error === null) continue;
    const half = Math.floor(batch.length / 2);
    if (half > 0) batches.push(batch.slice(0, half), batch.slice(half));
    else for (const { name } of batch) errors.set(name, error);
  }
  return errors;
}

function batchesOf(mutations: readonly PlantedBug[]): PlantedBug[][] {
  const batches: PlantedBug[][] = [];
  for (const mutation of mutations) {
    const files = editedFiles(mutation);
    const batch = batches.find((others) => !others.flatMap(editedFiles).some((file) => files.includes(file)));
    if (batch === undefined) batches.push([mutation]);
    else batch.push(mutation);
  }
  return batches;
}

async function compile(batch: readonly PlantedBug[], copy: WorkingCopy): Promise<string | null> {
  const tsc = join(copy.folder, 'node_modules', 'typescript', 'bin', 'tsc');
  const projects = new Set(batch.flatMap(editedFiles).map((file) => file.replace(/\/src\/.*/, '')));
  try {
    const { code, output } = await copy.with(batch, () =>
      runChild([tsc, '-b', ...projects], { cwd: copy.folder, silenceMsMax: compileMsMax }),
    );
    if (code === null) return `the compiler did not finish within ${compileMsMax} ms`;
    return code === 0 ? null : output.trim();
  } catch (error) {
    return (error as Error).message;
  }
}
