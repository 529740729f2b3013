import { readdirSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'rolldown';

const load = "await import('@automerge/automerge')";

/**
 * Loads Automerge with its WebAssembly as a string, which needs no support from a bundler. Bundlers treat an import as
 * optional only inside `try`. Each runtime and bundler has its own error for a missing package, but all quote the specifier.
 */
const fromBase64 = (bytes: string): string => `try {
  const automerge = await import('@automerge/automerge/slim');
  if (!automerge.isWasmInitialized()) {
    const { automergeWasmBase64 } = await import('@automerge/automerge/automerge.wasm.base64');
    await automerge.initializeWasm(${bytes});
  }
  return automerge;
} catch (cause) {
  const isMissing = /['"\\u201c]@automerge\\/automerge(\\/slim)?['"\\u201d]/.test(cause?.message);
  throw new Error(
    isMissing
      ? 'JSON documents need Automerge: npm install @automerge/automerge'
      : 'Automerge, which JSON documents need, failed to load: ' + cause,
    { cause },
  );
}`;

const loaders = {
  // The main entry is faster, and shares its WebAssembly instance with an application that imports Automerge too.
  // It reads a .wasm file beside its own code, so it throws in a bundle. If it is missing, Next.js substitutes an empty module.
  node: `try {
    const automerge = ${load};
    if (automerge.isWasmInitialized()) return automerge;
  } catch {}
  ${fromBase64("Buffer.from(automergeWasmBase64, 'base64')")}`,
  browser: fromBase64('Uint8Array.from(atob(automergeWasmBase64), (char) => char.charCodeAt(0))'),
};

/** Makes Automerge optional in the published libraries, and lets any bundler include it without configuration. */
export function loadAutomerge(platform: 'node' | 'browser'): Plugin {
  return {
    name: 'load-automerge',
    transform: (code, id) => {
      if (!id.endsWith('/crdt/dist/types/document/engine.js')) return null;
      if (!code.includes(load)) throw new Error(`${id} loads Automerge in another way than this knows`);
      return code.replace(load, `await (async () => {${loaders[platform]}})()`);
    },
  };
}

/** The files below `dist` that Node.js loads: with `require` for the commands, and with `import` for the workers and the libraries. */
const nodeBuild = [
  /^cjs\/(?:fullfat_node\.cjs|automerge_wasm_bg\.wasm)$/,
  /^mjs\/(?:generated\/)?[^/]+\.js$/,
  /^mjs\/entrypoints\/fullfat_node\.js$/,
  /^mjs\/wasm_bindgen_output\/(?:nodejs\/automerge_wasm(?:\.cjs|_bg\.wasm)|web\/automerge_wasm\.js)$/,
];

/** Removes the builds for browsers and bundlers from a copy of Automerge, and keeps its WebAssembly once. */
export function keepNodeBuild(automerge: string): void {
  const dist = join(automerge, 'dist');
  for (const path of readdirSync(dist, { recursive: true, encoding: 'utf8' }))
    if (statSync(join(dist, path)).isFile() && !nodeBuild.some((kept) => kept.test(path))) rmSync(join(dist, path));
  const [original, copy] = ['mjs/wasm_bindgen_output/nodejs/automerge_wasm_bg.wasm', 'cjs/automerge_wasm_bg.wasm'];
  if (!readFileSync(join(dist, original)).equals(readFileSync(join(dist, copy))))
    throw new Error(`${original} and ${copy} differ in ${dist}: adapt keepNodeBuild to this version of Automerge`);
  rmSync(join(dist, copy));
  symlinkSync(join('..', original), join(dist, copy));
}
