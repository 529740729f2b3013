import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { repository } from './project.ts';

/** The lines of a transcript, without what varies between runs: the selected instance, and the time to its failure. */
function linesOf(text: string): string[] {
  return text
    .replaceAll(/web-\d \(region-\d\) failed after \d+ m?s/g, 'INSTANCE failed')
    .replaceAll(/web-\d is back/g, 'INSTANCE is back')
    .split('\n')
    .filter((line) => line !== '' && line !== '…');
}

/** Checks that the output of `examples/rollout` has the README's lines in order, and ends with the good value everywhere. */
export function expectRolloutStory(output: string): void {
  const [, transcript = ''] = /```text\n(.*?)```/s.exec(readFileSync(join(repository, 'README.md'), 'utf8')) ?? [];
  expect(transcript).toMatch(/^promoted: .*^aborted: /ms);
  let rest = linesOf(output);
  for (const line of linesOf(transcript)) {
    expect(rest, output).toContain(line);
    rest = rest.slice(rest.indexOf(line) + 1);
  }
  expect(rest.filter((line) => line.includes(' runs '))).toEqual(
    [1, 1, 2, 2, 3, 3].map((region, index) => `  web-${index + 1} (region-${region}) runs {"timeoutMs":3000}`),
  );
}
