import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { defineConfig, type Plugin } from 'vite';

const outDir = fileURLToPath(new URL('dist/page', import.meta.url));

/** Leaves each file compressed only: nodes hand it out as it is. */
function compressed(): Plugin {
  return {
    name: 'compressed',
    apply: 'build',
    closeBundle() {
      for (const name of readdirSync(outDir, { recursive: true, encoding: 'utf8' })) {
        if (!/\.[a-z]+$/.test(name) || name.endsWith('.gz')) continue;
        const file = join(outDir, name);
        writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: 9 }));
        rmSync(file);
      }
    },
  };
}

/** Lists the page's modules, from which `infra/pack` derives the license notices and the SBOM. */
function moduleList(): Plugin {
  return {
    name: 'module-list',
    writeBundle(_, bundle) {
      const dist = join(outDir, '..');
      const ids = Object.values(bundle).flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
      const paths = ids
        .map((id) => id.replace(/^\0/, ''))
        .filter(isAbsolute)
        .map((path) => relative(dist, path));
      writeFileSync(join(dist, 'modules.json'), JSON.stringify(paths));
    },
  };
}

export default defineConfig({
  root: fileURLToPath(new URL('.', import.meta.url)),
  // Under whatever path a proxy shows it.
  base: './',
  // The sources of our own packages: the page needs no other build before its own.
  resolve: { conditions: ['skerry:source', 'module', 'browser', 'production'] },
  build: {
    outDir,
    emptyOutDir: true,
    target: 'es2023',
    modulePreload: { polyfill: false },
    // As a file each, since the page may load nothing from `data:`.
    assetsInlineLimit: 0,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 8_000,
  },
  plugins: [moduleList(), compressed()],
});
