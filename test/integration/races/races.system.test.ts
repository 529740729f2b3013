import { join } from 'node:path';
import { expect, test } from 'vitest';
import { outputOf, Program } from '../../support/harness/program.ts';
import { blocksOf } from '../packages/readme.ts';
import { repository } from '../packages/project.ts';
import { expectNoRaces, expectRacesFound } from './search.ts';

const cwd = join(repository, 'test', 'integration', 'races');
const search = (...args: string[]) => outputOf(new Program([process.execPath, 'search.mjs', ...args], { cwd }));
/** A search runs in virtual time, and takes up to two minutes of CPU time on a slow machine. */
const timeout = 600_000;

test('simulate finds each known race, and a new process replays it', { timeout }, () => expectRacesFound(search, [1]));

test('simulate finds no race in the right recipes', { timeout }, () => expectNoRaces(search, 12));

test("the manual's example finds its race", async () => {
  const [example] = blocksOf('js', 'docs/testing.md');
  const source = example!.replace('runs: 200', 'runs: 200, seed: 1');
  const { code, stderr } = await new Program([process.execPath, '--input-type=module', '-e', source], { cwd }).ended;
  expect(code).toBe(1);
  expect(stderr).toMatch(/SimulationError: Run \d+ of 200 failed: two users got one name/);
});
