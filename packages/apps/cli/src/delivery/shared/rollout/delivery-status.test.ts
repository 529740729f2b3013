import type { PrefixOverview } from '@skerry/delivery';
import { expect, test } from 'vitest';
import { startCli } from '../../../testing/test-cli.ts';
import { deliveryStatusText, prefixesText } from './delivery-status.ts';

function row(fields: Partial<PrefixOverview>): PrefixOverview {
  const counts = { instances: 5, baking: 0, unhealthy: 0, unknown: 0, expected: 1, backlog: { count: 0, groups: [] } };
  return { prefix: 'shop/', applied: null, rollout: { state: 'none' }, ...counts, ...fields };
}

test('the status names each kind of fault of a service, and prints nothing for a healthy one', () => {
  const unhealthyInstances = [...'abcd'].map((name) => ({
    name,
    region: 'north',
    reason: name === 'a' ? 'x\ny' : null,
  }));
  const open = { state: 'open', id: 'r1', held: false, unattended: true, stage: 1, failure: null } as const;
  const text = prefixesText([
    row({}),
    row({ prefix: 'a/', rollout: { ...open, summary: { message: 'faster', stageCount: 2 } }, unknown: 2 }),
    row({ prefix: 'b/', backlog: { count: 1, groups: [{ reason: 'slot', names: ['web-1'] }] } }),
    row({ prefix: 'c/', unhealthy: 4, unhealthyInstances, expected: 6 }),
  ]);
  expect(text.split('\n')).toEqual([
    String.raw`Unhealthy instances: c/: 4 of 5 instances: a (x\ny), b, c and 1 more`,
    'Missing instances: c/ expects 6 instances, but only 5 are registered',
    'Waiting instances: b/: 1 instance does not run the stored version yet (waiting for a slot to restart: web-1)',
    'Instances of unknown health, because their region is unreachable: 2',
    'Open rollout: a/: r1 is unattended in stage 1 of 2: faster',
    '',
  ]);
});

test('the status of many prefixes is limited to a screen', () => {
  const lines = prefixesText(Array.from({ length: 500 }, () => row({ instances: 0 }))).split('\n');
  expect(lines.slice(20)).toEqual(['Missing instances: 480 more lines; see skerry rollout ls -o json', '']);
});

test.each([
  [
    true,
    'Instances and rollouts are unknown: reading them took over 5 s\nFreezes are unknown: reading them took over 5 s\n',
  ],
  [
    false,
    'Instances and rollouts are unknown: the region has no quorum\nFreezes are unknown: reading them took over 1 s\n',
  ],
])('the status stops waiting for a node that does not respond (quorum: %s)', async (hasQuorum, expected) => {
  const { cluster, db } = await startCli();
  cluster.disconnect(db);
  const text = deliveryStatusText(db, { hasQuorum, signal: new AbortController().signal });
  expect(await cluster.finish(text)).toBe(expected);
});
