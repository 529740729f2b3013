// usage: build-previous [--required]
// Builds the previous release. If it is not in the git history, its tests are skipped. With `--required`, that is a failure.
import { parseArgs } from 'node:util';
import { checkoutOf, previousRelease, whyNoBuilds } from '../support/harness/builds.ts';

const { values } = parseArgs({ options: { required: { type: 'boolean' } } });
const obstacle = whyNoBuilds(previousRelease);
process.stdout.write(`${obstacle ?? `Preparing the build of version ${previousRelease}…`}\n`);
if (obstacle === null) await checkoutOf(previousRelease);
else if (values.required === true) {
  process.stderr.write('CI needs that release. Run it in a full clone, or run git fetch --unshallow first.\n');
  process.exitCode = 1;
}
