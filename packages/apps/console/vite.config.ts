import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { defineConfig, type Plugin } from 'vite';

const outDir = fileURLToPath(new URL('dist/page', import.meta.url));

/** Replaces each output file with its gzip version, which nodes serve unchanged. */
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
  // Use relative URLs, so that the page works under any proxy path.
  base: './',
  // Resolve workspace packages to their sources, so that they need not be built before the page.
  resolve: { conditions: ['skerry:source', 'module', 'browser', 'production'] },
  build: {
    outDir,
    emptyOutDir: true,
    target: 'es2023',
    modulePreload: { polyfill: false },
    // Emit every asset as a file, because the page's content security policy forbids `data:` URLs.
    assetsInlineLimit: 0,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 8_000,
  },
  plugins: [moduleList(), compressed()],
});
