import { readProblem } from '@skerry/base';
import { printable } from '@skerry/schemas';
import { DeliveryError } from '../errors.ts';
import { nodeFs, nodePath } from '../node-modules.ts';
import { placeholderOf } from '../worktree/contents.ts';
import { Checkout } from './checkout.ts';

export const manifestBytesMax: number = 1_024 * 1_024;

export interface ManifestFile {
  readonly bytes: Uint8Array;
  readonly realPath: string;
  readonly checkout: Checkout;
}

/** Reads the manifest, which must itself be inside its repository, because error messages quote it. */
export function readManifestFile(file: string): ManifestFile {
  const absolute = nodePath().resolve(file);
  let problem: string;
  try {
    if (nodeFs().statSync(absolute, { throwIfNoEntry: false })?.isDirectory() === true)
      problem = `is a directory; name the manifest, as in --file ${nodePath().join(file, 'skerry.yaml')}`;
    else {
      const checkout = new Checkout(nodeFs().realpathSync(nodePath().dirname(absolute)));
      const found = checkout.resolve(nodePath().basename(absolute));
      const gap = checkout.gapIn(found);
      if (gap !== null) problem = gap;
      else if (found.kind !== 'file') problem = found.kind === 'refused' ? found.reason : missing(file);
      else if (nodeFs().statSync(found.path).size > manifestBytesMax) problem = `exceeds ${manifestBytesMax} bytes`;
      else {
        const bytes = nodeFs().readFileSync(found.path);
        const placeholder = placeholderOf(bytes);
        if (placeholder === null) return { bytes, realPath: found.path, checkout };
        problem = placeholder.text;
      }
    }
  } catch (error) {
    problem = (error as NodeJS.ErrnoException).code === 'ENOENT' ? missing(file) : `is ${readProblem(error)}`;
  }
  throw new DeliveryError('BAD_MANIFEST', 'cannot read the manifest', [printable(`${file} ${problem}`, 2_000)]);
}

function missing(file: string): string {
  const other = file.replace(/\.ya?ml$/, (extension) => (extension === '.yml' ? '.yaml' : '.yml'));
  if (nodeFs().existsSync(other)) return `does not exist, but ${other} does; rename it, or pass --file ${other}`;
  return 'does not exist. Name another manifest, such as skerry.yml, with --file, or give one directory: DIRECTORY --prefix PREFIX';
}
