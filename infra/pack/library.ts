import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { builtinModules, isBuiltin } from 'node:module';
import { basename, join, resolve } from 'node:path';
import { rolldown } from 'rolldown';
import { esmExternalRequirePlugin } from 'rolldown/plugins';
import { parse } from 'yaml';
import { loadAutomerge } from './automerge.ts';
import { BundledPackages } from './bundled-packages.ts';
import { packageDirectory } from './package-directory.ts';
import { Declarations } from './types.ts';

/** The native accelerators of ws and msgpackr. Both work without them, so no package depends on them. */
const accelerators = ['bufferutil', 'utf-8-validate', 'msgpackr-extract'];

/** These packages contain WebAssembly or native code. */
const keptApart = ['@automerge/automerge', ...accelerators];

/**
 * These CommonJS packages `require` modules of Node.js, which throws in an ES module that esbuild has bundled. Every library
 * therefore contains them, converted to `import`.
 */
const alwaysBundled = ['ws', 'yaml'];

/** These libraries import modules of Node.js, so they have no build for browsers. */
const nodeOnly = ['config'];

interface Code {
  /** Packages of this repository, without their scope. Each becomes a file of the same name, and their common code goes into shared files. */
  readonly names: readonly string[];
  /** Packages of this repository that stay imports by name. */
  readonly apart: readonly string[];
  /** The relative paths that replace some of those names. */
  readonly paths?: Readonly<Record<string, string>>;
  /** The client has another socket there. */
  readonly forBrowsers: boolean;
  /** Records the third-party packages in the bundle. */
  readonly bundled: BundledPackages;
  /** If true, third-party packages stay imports, except for `alwaysBundled`. */
  readonly hasDependencies?: boolean;
}

/** Bundles packages for programs, and their types. Resolves to the names of the packages that the code still imports. */
export async function bundleCode(repository: string, folder: string, code: Code): Promise<string[]> {
  rmSync(folder, { recursive: true, force: true });
  copyDeclarations(repository, folder, code);
  return bundleModules(repository, folder, code);
}

/**
 * Adds a library that runs only in Node.js to those in `folder`. It imports their client, but is bundled separately, because
 * shared files would make every application load parts of it, such as the test cluster's node.
 */
export async function addNodeLibrary(
  repository: string,
  folder: string,
  { name, bundled }: { readonly name: string; readonly bundled: BundledPackages },
): Promise<void> {
  const names = [name];
  const paths = { '@skerry/client': '../client.js' };
  copyDeclarations(repository, folder, { names, apart: [] });
  await bundleModules(repository, join(folder, name), {
    names,
    apart: Object.keys(paths),
    paths,
    forBrowsers: false,
    bundled,
  });
}

function copyDeclarations(repository: string, folder: string, { names, apart }: Pick<Code, 'names' | 'apart'>): void {
  const declarations = new Declarations(repository, join(folder, 'types'), apart);
  for (const name of names) declarations.copyIndex(`@skerry/${name}`);
}

async function bundleModules(
  repository: string,
  folder: string,
  { names, apart, paths = {}, forBrowsers, bundled, hasDependencies = false }: Code,
): Promise<string[]> {
  const taken = new Set<string>();
  const isExternal = (id: string): boolean => {
    if (id.startsWith('@skerry/')) return apart.includes(id);
    // The plugin below handles Node's modules, and names its wrappers `builtin:`.
    if (/^([./#]|builtin:)/.test(id) || isBuiltin(id)) return false;
    return hasDependencies ? !alwaysBundled.includes(packageOf(id)) : keptApart.includes(packageOf(id));
  };
  for (const platform of forBrowsers ? (['node', 'browser'] as const) : (['node'] as const)) {
    const bundle = await rolldown({
      input: Object.fromEntries(
        names
          .filter((name) => platform === 'node' || !nodeOnly.includes(name))
          .map((name) => [name, join(packageDirectory(repository, name), 'dist', 'index.js')]),
      ),
      platform,
      // Importing Node's modules spares the code `createRequire`, which breaks when an application bundles it as CommonJS.
      plugins: [
        loadAutomerge(platform),
        esmExternalRequirePlugin({ external: builtinModules.flatMap((name) => [name, `node:${name}`]) }),
        bundled.plugin(),
      ],
      external: isExternal,
      // Unused imports of Node's modules would delay every start.
      treeshake: { moduleSideEffects: [{ external: true, sideEffects: false }] },
    });
    const dir = platform === 'node' ? folder : join(folder, platform);
    const { output } = await bundle.write({
      dir,
      paths,
      format: 'esm',
      chunkFileNames: '[name].js',
      polyfillRequire: false,
    });
    await bundle.close();
    const ownFiles = new Set(output.map(({ fileName }) => fileName));
    for (const each of output) {
      if (each.type !== 'chunk') continue;
      for (const id of [...each.imports, ...each.dynamicImports])
        if (!isBuiltin(id) && !ownFiles.has(id)) taken.add(packageOf(id));
    }
  }
  return [...taken].filter((name) => !accelerators.includes(name));
}

/** `@automerge/automerge/slim` is of `@automerge/automerge`. */
function packageOf(id: string): string {
  return id
    .split('/')
    .slice(0, id.startsWith('@') ? 2 : 1)
    .join('/');
}

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly type: string;
  readonly engines: Readonly<Record<string, string>>;
}

export interface Library {
  /** The name of the library's directory, in both `packages` and `dist`. */
  readonly name: string;
  readonly forBrowsers: boolean;
  /** Packages of this repository that are installed beside it: its objects are theirs. */
  readonly peers: readonly string[];
  /** Packages that an application installs if it uses a feature, with the range of versions that work. */
  readonly optional?: Readonly<Record<string, string>>;
  /** Files at the repository's root that the package contains and exports too. */
  readonly files?: readonly string[];
}

/** A package for programs, with a manifest that npm understands. */
export async function bundleLibrary(repository: string, library: Library): Promise<void> {
  const { name, forBrowsers, peers, optional = {}, files = [] } = library;
  const folder = join(repository, 'dist', name);
  mkdirSync(folder, { recursive: true });
  const bundled = new BundledPackages();
  const code = { names: [name], apart: peers, forBrowsers, bundled, hasDependencies: true };
  const taken = await bundleCode(repository, folder, code);
  const manifest = read(join(packageDirectory(repository, name), 'package.json'));
  const { catalog } = parse(readFileSync(join(repository, 'pnpm-workspace.yaml'), 'utf8')) as {
    catalog: Record<string, string>;
  };
  const versionsOf = (names: readonly string[]): Record<string, string> =>
    Object.fromEntries(
      names.toSorted().map((each) => {
        const version = each.startsWith('@skerry/') ? manifest.version : catalog[each];
        if (version === undefined)
          throw new Error(`@skerry/${name} needs ${each}, which the catalog in pnpm-workspace.yaml does not list`);
        return [each, version];
      }),
    );
  const types = `./types/${name}/index.d.ts`;
  const published = {
    name: manifest.name,
    version: manifest.version,
    description: manifest.description,
    license: manifest.license,
    type: manifest.type,
    engines: manifest.engines,
    sideEffects: false,
    exports: {
      '.': { types, ...(forBrowsers ? { browser: `./browser/${name}.js` } : {}), default: `./${name}.js` },
      ...Object.fromEntries(files.map((file) => [`./${file}`, `./${file}`])),
      './package.json': './package.json',
    },
    types,
    dependencies: versionsOf(taken.filter((each) => !peers.includes(each) && !(each in optional))),
    peerDependencies: { ...versionsOf(peers), ...optional },
    peerDependenciesMeta: Object.fromEntries(Object.keys(optional).map((each) => [each, { optional: true }])),
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(published, null, 2)}\n`);
  bundled.write(folder, folder);
  for (const file of ['LICENSE', join(packageDirectory(repository, name), 'README.md'), ...files]) {
    copyFileSync(resolve(repository, file), join(folder, basename(file)));
  }
}

function read(file: string): Manifest {
  return JSON.parse(readFileSync(file, 'utf8')) as Manifest;
}
