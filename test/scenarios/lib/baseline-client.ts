import type { ResolveHook } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { packagePath } from '../../support/package-path.mjs';

// A module hook that makes the scenarios use the libraries of the checkout that the query of this module's URL names.

const checkout = fileURLToPath(new URL(import.meta.url).searchParams.get('checkout') ?? '');

export const resolve: ResolveHook = (specifier, context, next) => {
  const library = /^@skerry\/(client|recipes)$/.exec(specifier)?.[1];
  const isOfScenario = context.parentURL?.startsWith(new URL('../..', import.meta.url).href) === true;
  return next(
    library !== undefined && isOfScenario
      ? pathToFileURL(packagePath(checkout, library, 'dist/index.js')).href
      : specifier,
  );
};
