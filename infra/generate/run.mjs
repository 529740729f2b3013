// Runs main.ts directly on the sources. Bundling drops the modules that no page uses, so this needs no build.
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

const pathOf = (relative) => fileURLToPath(new URL(relative, import.meta.url));
const bundle = new URL(`dist/main-${process.pid}.mjs`, import.meta.url);

/** Keeps lmdb and Automerge out of the bundle, because they load native code and WebAssembly from their own directories. */
const loadInPlace = {
  name: 'load-in-place',
  async resolveId(source, importer) {
    if (!/^(?:lmdb|@automerge\/automerge)(?:$|\/)/.test(source)) return null;
    const { id } = await this.resolve(source, importer);
    return { id, external: 'absolute' };
  },
};

try {
  await build({
    input: pathOf('main.ts'),
    platform: 'node',
    resolve: { conditionNames: ['skerry:source', 'node', 'import', 'default'] },
    treeshake: { moduleSideEffects: [{ test: /\.ts$/, sideEffects: false }] },
    plugins: [loadInPlace],
    output: { file: fileURLToPath(bundle), codeSplitting: false },
  });
  const { main } = await import(bundle.href);
  process.exitCode = await main(pathOf('../..'), process.argv.slice(2));
} finally {
  rmSync(bundle, { force: true });
}
