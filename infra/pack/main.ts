import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BundledPackages } from './bundled-packages.ts';
import { addNodeLibrary, bundleCode, bundleLibrary } from './library.ts';
import { bundleProgram } from './program.ts';

const repository = fileURLToPath(new URL('../../../', import.meta.url));
const dist = join(repository, 'dist');

// The package `skerry` is the repository itself, with `dist/skerry` and `dist/library`: so it can be installed from a git URL.
const bundled = new BundledPackages();
await bundleCode(repository, join(dist, 'library'), {
  names: ['client', 'recipes', 'config', 'delivery'],
  apart: [],
  forBrowsers: true,
  bundled,
});
for (const name of ['express', 'testing']) await addNodeLibrary(repository, join(dist, 'library'), { name, bundled });
// A cluster may be running from `dist/skerry`, so its files are missing only during a rename.
await bundleProgram(repository, join(dist, 'skerry.new'), bundled);
bundled.write(repository, join(dist, 'skerry.new'));
rmSync(join(dist, 'skerry'), { recursive: true, force: true });
renameSync(join(dist, 'skerry.new'), join(dist, 'skerry'));

const client = '@skerry/client';
// An exact version would conflict with the Automerge that an application already has.
const optional = { '@automerge/automerge': '^3.5.0' };
await bundleLibrary(repository, { name: 'client', forBrowsers: true, peers: [], optional });
await bundleLibrary(repository, { name: 'recipes', forBrowsers: true, peers: [client] });
await bundleLibrary(repository, {
  name: 'express',
  forBrowsers: false,
  peers: [client],
  optional: { 'express-rate-limit': '^7.0.0 || ^8.0.0', 'express-session': '^1.17.0' },
});
await bundleLibrary(repository, { name: 'config', forBrowsers: false, peers: [client] });
await bundleLibrary(repository, {
  name: 'delivery',
  forBrowsers: true,
  peers: [client],
  files: ['manifest.schema.json'],
});
await bundleLibrary(repository, { name: 'testing', forBrowsers: false, peers: [client] });

// The build compares its time with those of the sources.
writeFileSync(join(dist, 'bundled'), '');
