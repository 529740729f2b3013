import { readdirSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'rolldown';

const load = "await import('@automerge/automerge')";

/** The handler for a failed import. If Automerge is not installed, a bundler may warn, and using a document throws. */
const orSay = `{
  throw new Error('JSON documents need Automerge: npm install @automerge/automerge', { cause });
}`;

/** As the package loads itself. */
const inNode = `await import('@automerge/automerge').catch((cause) => ${orSay})`;

/** Of what it offers, this alone needs no bundler that knows WebAssembly. */
const inBrowsers = `await (async () => {
  try {
    const automerge = await import('@automerge/automerge/slim');
    const { automergeWasmBase64 } = await import('@automerge/automerge/automerge.wasm.base64');
    await automerge.initializeBase64Wasm(automergeWasmBase64);
    return automerge;
  } catch (cause) ${orSay}
})()`;

/** Automerge is installed by who uses documents, and loads in every browser and with every bundler as it is. */
export function loadAutomerge(platform: 'node' | 'browser'): Plugin {
  return {
    name: 'load-automerge',
    transform: (code, id) => {
      if (!id.endsWith('/crdt/dist/document-engine.js')) return null;
      if (!code.includes(load)) throw new Error(`${id} loads Automerge in another way than this knows`);
      return code.replace(load, platform === 'node' ? inNode : inBrowsers);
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
