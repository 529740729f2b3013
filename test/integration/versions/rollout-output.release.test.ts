import { expect, test } from 'vitest';
import { previousRelease, thisVersion, whyNoBuilds } from '../../support/harness/builds.ts';
import type { Program } from '../../support/harness/program.ts';
import { Service, startNode, type Version } from './service.ts';

/** One line for each path in a JSON value, with its type. The elements of an array share a path. */
function fieldsOf(value: unknown, path: string): string[] {
  if (value === null) return [`${path}: null`];
  if (Array.isArray(value)) return [`${path}: array`, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))];
  if (typeof value !== 'object') return [`${path}: ${typeof value}`];
  return [`${path}: object`, ...Object.entries(value).flatMap(([name, item]) => fieldsOf(item, `${path}.${name}`))];
}

/** Takes rollouts to each of their ends with one release, and resolves to the exit codes and fields of all its output. */
async function outputFields(version: Version): Promise<Set<string>> {
  const service = await Service.in(await startNode(version));
  const fields = new Set<string>();
  const record = async (step: string, program: Program): Promise<void> => {
    const { code, stdout } = await program.ended;
    expect(stdout, program.describe()).not.toBe('');
    for (const field of [`${step}: exit code ${code}`, ...fieldsOf(JSON.parse(stdout), step)]) fields.add(field);
  };
  const look = async (step: string): Promise<void> => {
    await record(`status ${step}`, service.rollout(version, 'status'));
    await record(`ls ${step}`, service.run(version, 'rollout ls -o json'));
  };
  await record('apply without instances', service.apply(version, '2', '100%'));
  for (const name of ['web-1', 'web-2']) await service.binding(version, { name, isHealthy: (app) => app !== 'bad' });
  await look('before any rollout');

  // No instance reads this key, so the output has an untested one.
  service.write('unread/key', 'value');
  await record('apply that is promoted', service.apply(version, '2', '1,100%'));
  await service.settled();
  await look('after a promotion');
  await record('apply without changes', service.apply(version, '2', '1,100%'));
  await record('undo', service.rollout(version, 'undo'));
  await look('after an undo');

  await record('apply that fails', service.apply(version, 'bad', '1,100%'));
  await service.settled();
  await look('after a failure');

  const interrupted = service.apply(version, '3', '1,100% --gate --hold');
  await service.atGate(interrupted);
  await look('in the first stage');
  interrupted.signal('SIGINT');
  await record('apply that is interrupted', interrupted);
  for (const stage of [1, 2]) service.openGate(stage);
  await record('resume', service.rollout(version, 'resume --gate'));
  await look('while held');
  await record('promote', service.rollout(version, 'promote'));

  for (const [app, command] of [
    ['4', 'abort'],
    ['5', 'promote --force'],
  ] as const) {
    await service.settled();
    await record('apply that is held', service.apply(version, app, '100% --hold'));
    await record(command, service.rollout(version, command));
  }
  return fields;
}

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds(previousRelease) !== null)(
  'the JSON output of rollouts keeps every field, type and exit code of the previous release (skipped without the git history)',
  async () => {
    const previous = [...(await outputFields(previousRelease))];
    const current = await outputFields(thisVersion);
    expect(previous).toEqual(
      expect.arrayContaining([
        'apply that is promoted.rollout.untested[]: string',
        'apply that fails.rollout.failure.name: string',
        'status while held.open.changes[].key: string',
      ]),
    );
    // These fields described only instances and clusters that this version does not run with.
    const removed = /\.(unconfirmed|isSupported):/;
    expect(previous.filter((field) => !current.has(field) && !removed.test(field))).toEqual([]);
  },
);
