import { readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CommandError, root, run } from './process.mjs';

const generator = join(root, 'packages', 'store', 'etcd', 'codegen', 'generate.mjs');
const codec = join(root, 'packages', 'store', 'etcd', 'src', 'generated', 'rpc.ts');

/**
 * Generates the codec of the etcd front end, unless it is newer than the generator, its definitions and the last install.
 * @param {string} installStamp
 */
export async function generateEtcdCodec(installStamp) {
  const generatedMs = statSync(codec, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const sources = readdirSync(dirname(generator)).map((file) => join(dirname(generator), file));
  if ([...sources, installStamp].every((file) => statSync(file).mtimeMs < generatedMs)) return;
  if ((await run(process.execPath, [generator], { quiet: true })) !== 0)
    throw new CommandError('the etcd codec could not be generated; the errors are above');
}
