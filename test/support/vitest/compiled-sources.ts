import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'vitest/config';
import { packagePath } from '../package-path.mjs';

/** The output of `tsc -b`, which Node loads by itself. */
export const compiledModules = /\/packages\/[^/]+\/[^/]+\/dist\/.*\.js$/;

/**
 * Resolves each source of a package to its compiled module. Vitest turns every use of an import into the call of a getter,
 * and sends each module to each worker, which slows down simulations and imports. Tests and their helpers have no compiled module.
 */
export function compiledSources(): Plugin {
  return {
    name: 'skerry:compiled-sources',
    enforce: 'pre',
    async resolveId(source, importer, options) {
      const [, owner] = /^@skerry\/([\w-]+)\/testing$/.exec(source) ?? [];
      if (owner !== undefined)
        return packagePath(fileURLToPath(new URL('../../..', import.meta.url)), owner, 'src/testing/index.ts');
      const resolved = await this.resolve(source, importer, options);
      if (resolved === null) return null;
      const compiled = resolved.id.replace(/(\/packages\/[^/]+\/[^/]+)\/src\/(.*)\.ts$/, '$1/dist/$2.js');
      return compiled !== resolved.id && existsSync(compiled) ? compiled : resolved;
    },
  };
}
