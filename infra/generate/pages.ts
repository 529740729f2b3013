import { manifestJsonSchema } from '../../packages/delivery/delivery/src/manifest/options.ts';
import { benchmarkPages, headlineFigures, performanceSections, targetSections } from './benchmarks.ts';
import { describeCommands, loadProgram } from './cli-reference.ts';
import { describeErrors } from './errors.ts';
import { describeExitReasons } from './exit-reasons.ts';
import { writeHotCodecs } from './hot-codecs.ts';
import { describeLimits } from './limits.ts';
import { describeManifest } from './manifest.ts';
import { describeMetrics } from './metrics.ts';
import { sectionOf, type Files, type Page } from './page.ts';
import { describeLayouts } from './protocol.ts';
import { describeSettings } from './settings.ts';

/** Every generated page of the repository. */
export async function pagesOf(files: Files): Promise<Page[]> {
  return [
    ...(await referencePages()),
    { path: 'manifest.schema.json', render: () => `${JSON.stringify(manifestJsonSchema(), null, 2)}\n` },
    { path: 'packages/store/protocol/src/wire/hot-codecs.ts', render: writeHotCodecs },
    sectionOf('packages/store/protocol/README.md', describeLayouts),
    sectionOf('README.md', () => headlineFigures(files)),
    sectionOf('docs/performance.md', () => performanceSections(files)),
    sectionOf('docs/internals/targets.md', () => targetSections(files)),
    ...benchmarkPages(files),
  ];
}

/** The pages of docs/reference, which holds nothing else. */
export async function referencePages(): Promise<Page[]> {
  const program = await loadProgram();
  return [
    { path: 'docs/reference/cli.md', render: () => describeCommands(program) },
    { path: 'docs/reference/errors.md', render: describeErrors },
    { path: 'docs/reference/exit-reasons.md', render: describeExitReasons },
    { path: 'docs/reference/limits.md', render: describeLimits },
    { path: 'docs/reference/manifest.md', render: describeManifest },
    { path: 'docs/reference/metrics.md', render: describeMetrics },
    { path: 'docs/reference/settings.md', render: describeSettings },
  ];
}
