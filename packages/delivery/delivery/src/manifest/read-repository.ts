import type { Repository, RepositoryOptions } from '../repository/repository-types.ts';

/**
 * Reads a manifest, and the files of its selected targets. It needs Node.js. It rejects with `BAD_MANIFEST`, whose details name every
 * mistake with its line. A file that cannot be used is not such a mistake, but one of its target's `problems`.
 */
export async function readRepository(file: string, options: RepositoryOptions = {}): Promise<Repository> {
  // Programs that read no manifest do not load the parsers and the validator.
  const { loadRepository } = await import('./load-repository.ts');
  return loadRepository(file, options);
}
