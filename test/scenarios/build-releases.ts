// usage: build-releases [--required] [RELEASE…]
// Builds these releases, or all of them. `previous` names the previous release. A release that is not in the git history is left
// out, and its tests are skipped. With `--required`, that is a failure.
import { parseArgs } from 'node:util';
import { checkoutOf, previousRelease, releases, whyNoBuilds } from '../support/harness/builds.ts';

const { values, positionals } = parseArgs({ options: { required: { type: 'boolean' } }, allowPositionals: true });
const names = positionals.map((name) => (name === 'previous' ? previousRelease : name));
const unknown = names.find((name) => !releases.some((release) => release === name));
if (unknown !== undefined) {
  process.stderr.write(`${unknown} is not a release; use previous, ${releases.join(', ')}\n`);
  process.exit(1);
}

for (const release of releases.filter((each) => names.length === 0 || names.includes(each))) {
  const obstacle = whyNoBuilds(release);
  process.stdout.write(`${obstacle ?? `Preparing the build of version ${release}…`}\n`);
  if (obstacle === null) await checkoutOf(release);
  else if (values.required === true) {
    process.stderr.write('CI needs that release. Run it in a full clone, or run git fetch --unshallow first.\n');
    process.exitCode = 1;
  }
}
