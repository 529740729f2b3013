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
