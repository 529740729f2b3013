import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** These files are small, because their cases are in other files, but each runs for a long time. */
const longFiles =
  /\/(?:plans[.-]\w+|random-network|model|(?:core|drill|expiry\/regions|global\/names|rolling-upgrade|migration|removed-region|separate-clusters|conformance|races|shop)\.system)\.test\.ts$/;

/**
 * In a fresh clone, vitest knows no durations and starts the largest files first. The longest would then run last, while the
 * other cores are idle. The projects keep their order, because a worker that changes its project must load everything again.
 */
export class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const projects = [...new Set(sorted.map(({ project }) => project))];
    const rank = ({ project, moduleId }: TestSpecification): number =>
      2 * projects.indexOf(project) + (longFiles.test(moduleId) ? 0 : 1);
    return sorted.toSorted((a, b) => rank(a) - rank(b));
  }
}
