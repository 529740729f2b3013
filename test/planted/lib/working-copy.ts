import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { transformSync } from 'rolldown/utils';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { editedFiles, plant, type PlantedBug } from './bug.ts';

/** The parts of the repository that the simulator, the tests and the compiler need. */
const repositoryParts = [
  'infra/lib',
  'infra/systemd',
  'packages',
  'test',
  'package.json',
  'tsconfig.base.json',
  'tsconfig.pure.json',
  'tsconfig.node.json',
  'tsconfig.test.json',
  'vitest.config.ts',
];

/** A copy of the built repository to apply mutations to, so that the repository itself never changes. */
export class WorkingCopy {
  readonly folder: string;
  readonly #root: string;

  constructor(root: string, parts: readonly string[] = repositoryParts) {
    this.#root = root;
    this.folder = createTestDirectory('planted');
    for (const path of parts) {
      cpSync(join(root, path), join(this.folder, path), {
        recursive: true,
        verbatimSymlinks: true,
        preserveTimestamps: true,
        filter: (source) => basename(source) !== '.skerry' && !source.endsWith('.js.map'),
      });
    }
    this.#linkDependencies();
  }

  /**
   * Applies mutations of distinct files to the sources and their compiled modules, runs `use`, and restores both. It
   * checks no types. Throws if a mutation does not apply or parse.
   */
  async with<T>(bugs: readonly PlantedBug[], use: () => Promise<T>): Promise<T> {
    const edits = bugs.flatMap((bug) => bug.edits);
    const files = bugs.flatMap(editedFiles);
    try {
      for (const file of files) {
        const original = readFileSync(join(this.#root, file), 'utf8');
        this.write(file, edits.filter((edit) => edit.file === file).reduce(plant, original));
      }
      return await use();
    } finally {
      for (const file of [...files, ...files.map(compiledPathOf)])
        if (existsSync(join(this.#root, file)))
          writeFileSync(join(this.folder, file), readFileSync(join(this.#root, file)));
    }
  }

  /** Replaces a source file and its compiled module. The console has none, and its tests import the source. */
  write(file: string, source: string): void {
    writeFileSync(join(this.folder, file), source);
    const [compiled, code] = [join(this.folder, compiledPathOf(file)), transpile(file, source)];
    if (existsSync(dirname(compiled))) writeFileSync(compiled, code);
  }

  remove(): void {
    removeTestDirectory(this.folder);
  }

  /**
   * Shares the installed dependencies, but not vitest's caches. The relative links in `@skerry` are copied, so that they
   * lead to the mutated packages.
   */
  #linkDependencies(): void {
    const [from, to] = [join(this.#root, 'node_modules'), join(this.folder, 'node_modules')];
    mkdirSync(to);
    for (const name of readdirSync(from)) {
      if (name === '@skerry') cpSync(join(from, name), join(to, name), { recursive: true, verbatimSymlinks: true });
      else if (!/^\..*vite/.test(name)) symlinkSync(join(from, name), join(to, name));
    }
  }
}

function compiledPathOf(file: string): string {
  return file.replace(/\/src\/(.*)\.ts$/, '/dist/$1.js');
}

function transpile(file: string, source: string): string {
  const typescript = { onlyRemoveTypeImports: true, rewriteImportExtensions: true };
  const { code, errors } = transformSync(file, source, { typescript, tsconfig: false });
  if (errors[0] !== undefined) throw new Error(`${file} does not parse with its mutation: ${errors[0].message}`);
  return code;
}
