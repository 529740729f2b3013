import { codeOnly, isShipped, packageOf, type Finding, type SourceFile } from './source.ts';

export interface Layer {
  readonly pure?: boolean;
  /** Workspace packages that it may import. */
  readonly packages: readonly string[];
  /** Registry packages that it may import; `node` stands for every node: module. */
  readonly externals: readonly string[];
  /** Directories and files of `src`, the highest first. Each may import only those listed after it. */
  readonly modules?: readonly string[];
  /** In an application with both halves, the files of the store that may import code of delivery. */
  readonly wiring?: readonly string[];
}

export type Layers = Readonly<Record<string, Layer>>;

export interface Import {
  readonly specifier: string;
  readonly line: number;
}

/** Every module that `text` imports, re-exports from, or loads by `import()`. */
export function importsOf(text: string): Import[] {
  const pattern = /(?:\bfrom\s*|\bimport\s*\(?\s*)(['"])([^'"\n]+)\1/g;
  const code = codeOnly(text);
  return [...text.matchAll(pattern)]
    // The keyword must stand in code, not in a comment; the specifier itself is a string and blanked there.
    .filter((match) => /^(from|import)/.test(code.slice(match.index)))
    .map((match) => ({ specifier: match[2] ?? '', line: text.slice(0, match.index).split('\n').length }));
}

/** Arrows that the layers do not have, and imports past another package's index. For shipped sources. */
export function layerFindings(file: SourceFile, layers: Layers): Finding[] {
  const from = packageOf(file.path);
  if (from === null || !isShipped(file.path)) return [];
  const layer = layers[from];
  if (layer === undefined)
    return [{ path: file.path, line: 1, message: `package ${from} is not in infra/layers.json` }];
  return importsOf(file.text).flatMap(({ specifier, line }) => {
    const message = importProblem({ file, from, layer, specifier });
    return message === null ? [] : [{ path: file.path, line, message }];
  });
}

/** Subpaths that a package exports: for a browser that must not load the rest, for delivery's half, and for what is not published. */
const entryPoints: ReadonlySet<string> = new Set([
  '@skerry/schemas/encrypted',
  '@skerry/schemas/portability',
  '@skerry/node/delivery',
  '@skerry/recipes/copy',
  '@skerry/testing/internal',
]);

interface ImportQuestion {
  readonly file: SourceFile;
  readonly from: string;
  readonly layer: Layer;
  readonly specifier: string;
}

function importProblem({ file, from, layer, specifier }: ImportQuestion): string | null {
  // Subpath imports name a file of the package itself.
  if (specifier.startsWith('#')) return null;
  if (specifier.startsWith('.')) {
    const depth = file.path.split('/').length - 'packages/GROUP/NAME/src/'.split('/').length;
    const ups = specifier.split('/').filter((part) => part === '..').length;
    return ups > depth ? `${specifier} leaves the package: import @skerry/… by name` : null;
  }
  const inside = /^@skerry\/([^/]+)(\/.*)?$/.exec(specifier);
  if (inside !== null) {
    const [, to = '', deep] = inside;
    if (deep !== undefined && !entryPoints.has(specifier))
      return `${specifier} goes past the index.ts of ${to}: import @skerry/${to}`;
    return layer.packages.includes(to)
      ? null
      : `${from} may not import ${to}: see infra/layers.json and ARCHITECTURE.md`;
  }
  const name = specifier.startsWith('node:')
    ? 'node'
    : specifier
        .split('/')
        .slice(0, specifier.startsWith('@') ? 2 : 1)
        .join('/');
  return layer.externals.includes(name) || layer.externals.includes(specifier)
    ? null
    : `${from} may not import ${specifier}: see infra/layers.json`;
}

/** Dependencies in a package.json that the layers do not have. */
export function manifestFindings(file: SourceFile, layers: Layers): Finding[] {
  const from = packageOf(file.path) ?? '';
  const layer = layers[from];
  if (layer === undefined)
    return [{ path: file.path, line: 1, message: `package ${from} is not in infra/layers.json` }];
  const { dependencies = {} } = JSON.parse(file.text) as { dependencies?: Record<string, string> };
  return Object.keys(dependencies)
    .filter((name) => ![...layer.packages.map((to) => `@skerry/${to}`), ...layer.externals].includes(name))
    .map((name) => ({ path: file.path, line: 1, message: `${from} may not depend on ${name}: see infra/layers.json` }));
}

/** Problems in the layer graph itself: an unknown package, a cycle, or an impure package below a pure one. */
export function layerGraphProblems(layers: Layers): string[] {
  const problems: string[] = [];
  const visit = (name: string, path: readonly string[]): void => {
    if (path.includes(name)) {
      problems.push(`cycle: ${[...path.slice(path.indexOf(name)), name].join(' → ')}`);
      return;
    }
    for (const to of layers[name]?.packages ?? []) {
      if (layers[to] === undefined) problems.push(`${name} → ${to}, which does not exist`);
      else if (layers[name]?.pure === true && layers[to].pure !== true)
        problems.push(`${name} is pure, ${to} below it is not`);
      visit(to, [...path, name]);
    }
  };
  for (const name of Object.keys(layers)) visit(name, []);
  return [...new Set(problems)];
}
