// Builds every release that the tests use. A release that is not in the git history is left out, and its tests are skipped.
import { checkoutOf, releases, whyNoBuilds } from './lib/builds.ts';

for (const release of releases) {
  const obstacle = whyNoBuilds(release);
  process.stdout.write(`${obstacle ?? `Preparing the build of version ${release}…`}\n`);
  if (obstacle === null) await checkoutOf(release);
}
