import { posix } from 'node:path';
import { importsOf, type Layers } from './layers.ts';
import { isShipped, packageOf, pathInSource, type Finding, type SourceFile } from './source.ts';

/** Imports of delivery's code by the store outside the wiring files, and wiring files that have no such import. */
export function halfFindings(files: readonly SourceFile[], layers: Layers): Finding[] {
  const deliveryPackages = new Set(
    files.filter(({ path }) => path.startsWith('packages/delivery/')).map(({ path }) => packageOf(path)),
  );
  return files.flatMap(({ path, text }) => {
    const wiring = layers[packageOf(path) ?? '']?.wiring;
    const isOfStore = wiring === undefined ? /^packages\/(?:store|shared)\//.test(path) : !isInDelivery(path);
    if (!isOfStore || !isShipped(path)) return [];
    const imports = importsOf(text).filter(({ specifier }) =>
      specifier.startsWith('.')
        ? isInDelivery(posix.join(posix.dirname(path), specifier))
        : specifier === '@skerry/node/delivery' || deliveryPackages.has(/^@skerry\/([^/]+)/.exec(specifier)?.[1] ?? ''),
    );
    if (wiring?.includes(pathInSource(path)) === true)
      return imports.length > 0
        ? []
        : [{ path, line: 1, message: 'imports no code of delivery: remove it from the wiring in infra/layers.json' }];
    return imports.map(({ specifier, line }) => ({
      path,
      line,
      message: `${specifier} is code of delivery, which the store imports only in the wiring files of infra/layers.json`,
    }));
  });
}

function isInDelivery(path: string): boolean {
  return pathInSource(path).startsWith('delivery/');
}
