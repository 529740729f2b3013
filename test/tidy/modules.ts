import { posix } from 'node:path';
import { importsOf, type Layers } from './layers.ts';
import { isShipped, packageOf, pathInSource, type Finding, type SourceFile } from './source.ts';

/** One finding per import cycle among the files of a package. Type imports and dynamic imports count. */
export function cycleFindings(files: readonly SourceFile[]): Finding[] {
  const graph = new Map(files.filter(({ path }) => isShipped(path)).map((file) => [file.path, localImportsOf(file)]));
  const findings: Finding[] = [];
  const done = new Set<string>();
  const visit = (path: string, stack: readonly string[]): void => {
    if (done.has(path)) return;
    const chain = [...stack, path];
    for (const { to, line } of graph.get(path) ?? []) {
      if (chain.includes(to)) {
        const cycle = [...chain.slice(chain.indexOf(to)), to].map(pathInSource);
        findings.push({ path, line, message: `import cycle: ${cycle.join(' → ')}` });
      } else visit(to, chain);
    }
    done.add(path);
  };
  for (const path of graph.keys()) visit(path, []);
  return findings;
}

/** Upward imports, and files outside every module, in the packages whose modules infra/layers.json lists. */
export function moduleFindings(file: SourceFile, layers: Layers): Finding[] {
  const name = packageOf(file.path) ?? '';
  const modules = layers[name]?.modules;
  if (modules === undefined || !isShipped(file.path)) return [];
  const rankOf = (path: string): number =>
    modules.findIndex((module) => `${pathInSource(path)}/`.startsWith(`${module}/`));
  const rank = rankOf(file.path);
  if (rank < 0)
    return [
      { path: file.path, line: 1, message: `is in none of the modules that infra/layers.json lists for ${name}` },
    ];
  return localImportsOf(file)
    .filter(({ to }) => rankOf(to) < rank)
    .map(({ to, line }) => ({
      path: file.path,
      line,
      message: `${modules[rank]} is below ${modules[rankOf(to)] ?? to} and may not import it: see infra/layers.json`,
    }));
}

function localImportsOf({ path, text }: SourceFile): { readonly to: string; readonly line: number }[] {
  return importsOf(text)
    .filter(({ specifier }) => specifier.startsWith('.'))
    .map(({ specifier, line }) => ({ to: posix.join(posix.dirname(path), specifier), line }));
}
