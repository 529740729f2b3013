import { fileURLToPath } from 'node:url';

/**
 * The script that runs every npm script of the repository. It exists only in a clone.
 */
export const cloneRunner: string = fileURLToPath(new URL('../../../../../../infra/run.mjs', import.meta.url));
