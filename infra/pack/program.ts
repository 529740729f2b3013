import { chmodSync, cpSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { rolldown, type OutputOptions, type Plugin } from 'rolldown';
import type { BundledPackages } from './bundled-packages.ts';

/** What is there as a package of its own: a native module, and WebAssembly beside the code. */
const packagesApart = [/^lmdb($|\/)/, /^@automerge\/automerge($|\/)/];

/** The directories of `infra` whose files `skerry cluster init` copies. The bundle has them under the same names. */
const templates = ['systemd', 'nats'];

/**
 * The command line and the server as a few CommonJS files, with all that is private and all pure JavaScript of others inside:
 * `command.cjs` loads a file for each command, `server.cjs` is one for a node, `skerry.cjs` starts either.
 *
 * A program that is started by its path, as `new URL('./worker.js', import.meta.url)` for a worker thread or a process, becomes a
 * file of its own beside them, and the path leads there.
 */
export async function bundleProgram(repository: string, folder: string, bundled: BundledPackages): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  const cli = join(repository, 'packages', 'apps', 'cli', 'dist');
  const programs = new Map([[join(cli, '..', 'bin', 'skerry.mjs'), 'skerry.cjs']]);
  const build = async (file: string, name: string, output: OutputOptions): Promise<void> => {
    const bundle = await rolldown({
      input: { [name]: file },
      platform: 'node',
      external: packagesApart,
      plugins: [
        separatePrograms({ repository, folder, programs }),
        ...(name === 'command' ? [serverApart] : []),
        bundled.plugin(),
        asciiOnly,
      ],
    });
    await bundle.write({
      dir: folder,
      format: 'cjs',
      // Code that is kept compiled has no `import()`.
      dynamicImportInCjs: false,
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name].cjs',
      ...output,
    });
    await bundle.close();
  };
  await build(join(cli, 'index.js'), 'command', {});
  // A node keeps its source in memory, and the documentation comments are a seventh of it.
  await build(join(cli, 'server-program.js'), 'server', { codeSplitting: false, comments: { jsdoc: false } });
  await build(join(cli, 'main.js'), 'skerry', {
    codeSplitting: false,
    banner: "#!/usr/bin/env node\n'use strict';",
    // `npm start` awaits this promise, so that it runs until the command has finished.
    footer: 'module.exports = exports.start(__dirname);',
  });
  chmodSync(join(folder, 'skerry.cjs'), 0o755);
  // A separate program may start further ones. Iterating over a `Map` also visits the entries added during the loop.
  for (const [file, name] of programs) {
    if (name !== 'skerry.cjs')
      await build(file, basename(name, '.mjs'), { codeSplitting: false, format: 'esm', entryFileNames: '[name].mjs' });
  }
  for (const name of templates) cpSync(join(repository, 'infra', name), join(folder, name), { recursive: true });
  const consoleBuild = join(repository, 'packages', 'apps', 'console', 'dist');
  cpSync(join(consoleBuild, 'page'), join(folder, 'console'), { recursive: true });
  const consoleModules = JSON.parse(readFileSync(join(consoleBuild, 'modules.json'), 'utf8')) as string[];
  bundled.add(consoleModules.map((path) => resolve(consoleBuild, path)));
  // The etcd codec is generated from this package's definitions.
  bundled.add([realpathSync(join(repository, 'packages', 'store', 'etcd', 'node_modules', 'etcd3', 'package.json'))]);
}

/** A node's parts are in `server.cjs` alone, which is loaded for all that is about `skerry server`. */
const serverApart: Plugin = {
  name: 'server-apart',
  resolveId: (source, importer, { kind }) => {
    const isServer = source === './commands/server/server.js' || source === '@skerry/server';
    return isServer && kind === 'dynamic-import' && importer?.endsWith('/cli/dist/program.js') === true
      ? { id: './server.cjs', external: true }
      : null;
  },
};

/** One character beyond Latin-1 makes V8 keep a whole file with two bytes per character, and decoding it delays every start. */
const asciiOnly: Plugin = {
  name: 'ascii-only',
  generateBundle: (_options, files) => {
    for (const file of Object.values(files)) if (file.type === 'chunk') file.code = escaped(file.code, file.fileName);
  },
};

function escaped(code: string, fileName: string): string {
  // An escape stands for its character everywhere, except after a backslash and in a raw template.
  const [unsafe] = /\\[\u0080-\uffff]|String\.raw`[^`]*[\u0080-\uffff]/.exec(code) ?? [];
  if (unsafe !== undefined)
    throw new Error(`${fileName} contains ${unsafe}, which has no ASCII form: rewrite its source`);
  return code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

interface Programs {
  readonly repository: string;
  readonly folder: string;
  /** File → its name in the bundle. */
  readonly programs: Map<string, string>;
}

const pathOfProgram = /new URL\('(\.[^']+)', import\.meta\.url\)/g;

function separatePrograms({ repository, folder, programs }: Programs): Plugin {
  return {
    name: 'separate-programs',
    transform: (code, id) => {
      if (id.includes('node_modules') || !code.includes('import.meta.url')) return null;
      return code.replace(pathOfProgram, (_, path: string) => {
        const file = resolve(id, '..', path);
        const template = templates.find((name) => file === join(repository, 'infra', name));
        if (template !== undefined) return `new URL('./${template}/', import.meta.url)`;
        // What only a clone has stays where it is.
        if (!file.startsWith(join(repository, 'packages')))
          return `new URL('${relative(folder, file)}', import.meta.url)`;
        const name = programs.get(file) ?? `${basename(file).replace(/\.\w+$/, '')}.mjs`;
        programs.set(file, name);
        return `new URL('./${name}', import.meta.url)`;
      });
    },
  };
}
