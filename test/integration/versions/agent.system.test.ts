import { readFileSync, readlinkSync, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';
import { outputOf } from '../../support/harness/program.ts';
import { freePorts } from '../../support/ports.ts';
import { layouts } from './agent-directories.ts';
import { unpackAgent } from './delivery.ts';

/** Runs an agent once while Skerry is unreachable, and resolves to its log. */
async function runOffline(root: string, dir: string, flags = ''): Promise<string> {
  const env = { SKERRY_ENDPOINTS: `ws://127.0.0.1:${(await freePorts(1))[0]}` };
  const line = `--prefix shop/ --dir ${dir} --once --timeout 100 --reload true ${flags}`.trim();
  return outputOf(startAgent(line.split(' '), { cwd: root, env }));
}

test('an agent takes over a directory of version 0.4 without switching files or reloading', async () => {
  const root = temporaryDirectory();
  const dir = unpackAgent('release-0.4-delivery', root);
  // That agent was killed on a candidate. This link is the one that it had before.
  const { version } = JSON.parse(readFileSync(join(root, `.${dir}.skerry/stored.json`), 'utf8')) as { version: string };
  const target = `.${dir}.skerry/versions/${version}`;
  unlinkSync(join(root, dir));
  symlinkSync(target, join(root, dir));
  const log = await runOffline(root, dir);
  expect(log).toContain('keeping the version on disk');
  expect(log).not.toMatch(/switched|reloaded/);
  expect(readlinkSync(join(root, dir))).toBe(target);
});

/** A commit before the release wrote `agent-0.5-*`. */
const fixtures = ['agent-0.5', 'release-0.5-agent', 'release-0.6-agent', 'release-0.7-agent', 'release-0.8-agent'];

test.each(fixtures.flatMap((fixture) => layouts.map((layout) => `${fixture}-${layout}`)))(
  'an offline agent reverts an unfinished rollout to the stored configuration in the directory %s',
  async (fixture) => {
    const root = temporaryDirectory();
    const dir = unpackAgent(fixture, root);
    const file = (): string => readFileSync(join(root, dir, 'app.json'), 'utf8');
    expect(file()).toBe('{"release":2}');
    expect(await runOffline(root, dir)).toContain('reloaded');
    expect(file()).toBe('{"release":1}');
  },
);

test.each(fixtures)(
  'an agent without a key takes over the directory %s-secrets with a decrypted file, without switching files or reloading',
  async (fixture) => {
    const root = temporaryDirectory();
    const dir = unpackAgent(`${fixture}-secrets`, root);
    const log = await runOffline(root, dir, '--age-identity missing.key');
    expect(log).toContain('keeping the version on disk');
    expect(log).not.toMatch(/switched|reloaded/);
    expect(readFileSync(join(root, dir, 'token'), 'utf8')).toBe('example');
  },
);

/** A commit before the release wrote `agent-0.6-cache`, with the content that `recordAgentCache` describes. */
test.each(['agent-0.6-cache', 'release-0.6-agent-cache', 'release-0.7-agent-cache', 'release-0.8-agent-cache'])(
  'an offline agent fills an empty directory from the cache %s, and decrypts its secret',
  async (fixture) => {
    const root = temporaryDirectory();
    const cache = unpackAgent(fixture, root);
    const flags = `--cache ${cache} --layers default,{region} --age-identity example.key`;
    expect(await runOffline(root, 'files', `${flags} --cluster fixture`)).toContain('keeping the version on disk');
    const contents = ['app.json', 'token'].map((name) => readFileSync(join(root, 'files', name), 'utf8'));
    expect(contents).toEqual(['{"release":1}', 'example']);
  },
);

/** A commit before the release wrote `agent-0.6-volume`. */
test.each([
  ['release-0.5-agent-volume', 'saved without the name of their cluster'],
  ['agent-0.6-volume', 'expects cluster skerry-faults'],
  ['release-0.6-agent-volume', 'expects cluster skerry-faults'],
  ['release-0.7-agent-volume', 'expects cluster skerry-faults'],
  ['release-0.8-agent-volume', 'expects cluster skerry-faults'],
])('an agent keeps the files of the directory %s when another cluster responds', async (fixture, cause) => {
  const root = temporaryDirectory();
  const dir = unpackAgent(fixture, root);
  const endpoint = endpointOf(await startRegion(['a'], { cluster: 'test' }), 'a');
  await skerry(endpoint, ['set', 'shop/app.json', '{}']);
  const flags = ['--prefix', 'shop/', '--dir', dir, '--once', '--endpoint', endpoint];
  expect(await outputOf(startAgent(flags, { cwd: root }))).toMatch(new RegExp(`unhealthy: WRONG_CLUSTER.*${cause}`));
  expect(readFileSync(join(root, dir, 'app.json'), 'utf8')).toBe('{"release":1}');
});
