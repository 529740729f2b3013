import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { repository, type Project } from './project.ts';

export const readme: string = readFileSync(join(repository, 'README.md'), 'utf8');

/** The code blocks of one language in a page, which is the README by default. */
export function blocksOf(language: string, page = 'README.md'): string[] {
  const blocks = readFileSync(join(repository, page), 'utf8').matchAll(
    new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'gms'),
  );
  return Array.from(blocks, ([, text]) => text!);
}

export const [tourProgram = ''] = blocksOf('js');
export const [tourOutput = '', rolloutTranscript = ''] = blocksOf('text');

/** The smallest dev cluster that the README's examples work on. */
export const readmeNodes = '3,1,1';

/** Points a program at a dev cluster with other ports. */
export function withBasePort(source: string, basePort: number): string {
  return source.replaceAll(/(?<=ws:\/\/127\.0\.0\.1:)7\d{3}/g, (port) => String(Number(port) - 7_000 + basePort));
}

/** Runs the README's examples in a project whose dev cluster is running. `scope` starts the name of each package. */
export async function expectReadmeExamples(project: Project, basePort: number, scope: string): Promise<void> {
  await expectRolloutExample(project, basePort, scope);
  copyExample('tour', project, { basePort, scope });
  const tour = await project.start(process.execPath, 'tour/tour.mjs').ended;
  expect(tour).toEqual({ code: 0, stdout: tourOutput, stderr: '' });
}

export async function expectRolloutExample(project: Project, basePort: number, scope: string): Promise<void> {
  copyExample('rollout', project, { basePort, scope });
  const rollout = await project.start(process.execPath, 'rollout/demo.mjs').ended;
  expect(rollout).toMatchObject({ code: 0, stderr: '' });
  expectRolloutStory(rollout.stdout);
}

function copyExample(
  example: string,
  project: Project,
  { basePort, scope }: { basePort: number; scope: string },
): void {
  const directory = join(project.folder, example);
  cpSync(join(repository, 'examples', example), directory, { recursive: true });
  for (const file of readdirSync(directory).filter((name) => name.endsWith('.mjs'))) {
    const source = readFileSync(join(directory, file), 'utf8').replaceAll("from '@skerry/", `from '${scope}`);
    project.write(join(example, file), withBasePort(source, basePort));
  }
}

/** The lines of a transcript, without what varies between runs: the selected instance, and the time to its failure. */
function linesOf(text: string): string[] {
  return text
    .replaceAll(/web-\d \(region-\d\) failed after \d+ m?s/g, 'INSTANCE failed')
    .replaceAll(/web-\d is back/g, 'INSTANCE is back')
    .split('\n')
    .filter((line) => line !== '' && line !== '…');
}

const goodChange = `$ skerry apply v2 --prefix demo/ -m "wait 3 seconds" --stages 1,50%,100% --bake 2s --min-instances 0
stage 1 of 3: 1 of 6 instances
  1 of 1 healthy
stage 2 of 3: 3 of 6 instances
  3 of 3 healthy
stage 3 of 3: 6 of 6 instances
  6 of 6 healthy
promoted: changed 1 key, after 6 instances ran the change
`;

/** Checks that `examples/rollout` promotes a change, prints the README's lines in order, and ends with the good value everywhere. */
function expectRolloutStory(output: string): void {
  expect(rolloutTranscript).toMatch(/^aborted: /m);
  expect(output).toContain('-{ "timeoutMs": 3000 }\n+{ "timeoutMs": 5 }\n');
  let rest = linesOf(output);
  for (const line of linesOf(goodChange + rolloutTranscript)) {
    expect(rest, output).toContain(line);
    rest = rest.slice(rest.indexOf(line) + 1);
  }
  expect(rest.filter((line) => line.includes(' runs '))).toEqual(
    [1, 1, 2, 2, 3, 3].map((region, index) => `  web-${index + 1} (region-${region}) runs {"timeoutMs":3000}`),
  );
}
