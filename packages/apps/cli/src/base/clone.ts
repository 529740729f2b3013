import { fileURLToPath } from 'node:url';

/**
 * The script that runs every npm script of the repository. It exists only in a clone. This file is in
 * `packages/apps/cli/src/base` or `packages/apps/cli/dist/base`.
 */
export const cloneRunner: string = fileURLToPath(new URL('../../../../../infra/run.mjs', import.meta.url));
