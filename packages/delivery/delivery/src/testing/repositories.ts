import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { DeliveryError } from '../errors.ts';
import { readRepository } from '../manifest/read-repository.ts';
import type { Repository, RepositoryOptions, Target } from '../repository/repository-types.ts';

/** The content of each file by path, or the target of a symbolic link. */
export type Tree = Readonly<Record<string, string | Uint8Array | { readonly link: string }>>;

/** Two services in two environments. Only `shop` is in production. */
export const services: Tree = {
  'common/log.json': '{"level":"info"}',
  'services/shop/schema.json': '{"properties":{"port":{"type":"integer"}}}',
  'services/shop/base/app.yaml': 'port: 1',
  'services/shop/staging/.gitkeep': '',
  'services/shop/prod/app.yaml': 'port: 2',
  'services/cart/schema.json': '{}',
  'services/cart/staging/app.yaml': 'port: 3',
};

export const manifest = `prune: true
schemas: { '**app.yaml': 'services/{service}/schema.json' }
rollout: { stages: [1, 25%, 100%], bake: 2m }
targets:
  - prefix: staging/{service}/
    from: [common/, 'services/{service}/base/', 'services/{service}/staging/']
    rollout: { stages: [100%], bake: 30s }
  - prefix: prod/{service}/
    from: [common/, 'services/{service}/base/', 'services/{service}/prod/']
`;

const parent = createTestDirectory('repositories');
afterAll(() => removeTestDirectory(parent));

/** Writes the files into a new directory, and returns its path. */
export function writeTree(tree: Tree): string {
  const root = createTestDirectory('repository', parent);
  for (const [name, content] of Object.entries(tree)) {
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    if (typeof content === 'object' && 'link' in content) symlinkSync(content.link, path);
    else writeFileSync(path, content);
  }
  return root;
}

export function read(
  text: string | Uint8Array,
  tree: Tree = services,
  options: RepositoryOptions = {},
): Promise<Repository> {
  return readRepository(join(writeTree({ ...tree, 'skerry.yaml': text }), 'skerry.yaml'), options);
}

/** The details of the rejection, without the directory of the manifest. Empty if there is none. */
export async function mistakesOf(reading: Promise<Repository>): Promise<readonly string[]> {
  try {
    await reading;
    return [];
  } catch (error) {
    if (!(error instanceof DeliveryError) || error.code !== 'BAD_MANIFEST') throw error;
    if (error.details.length === 0) throw error;
    return error.details.map((line) => line.replaceAll(parent, '').replaceAll(/\/skerry-repository-\w+\//g, ''));
  }
}

export function targetOf({ targets }: Repository, prefix: string): Target {
  const target = targets.find((each) => each.prefix === prefix);
  if (target === undefined) throw new Error(`there is no target ${prefix}`);
  return target;
}
