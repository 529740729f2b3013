import type { RolloutStatus } from '@skerry/delivery';
import { expect, test } from 'vitest';
import { statusText } from './status-text.ts';

/** The lines below the table, for instances with these reasons. */
function notesOf(reasons: readonly string[], backlog: RolloutStatus['backlog'] = { count: 0, groups: [] }): string[] {
  const instances = reasons.map((reason, index) => ({ name: `web-${index}`, process: 'p', reason, hasCheck: true }));
  const group = { version: 'v', state: 'healthy', rollout: null, unknown: false, via: null, instances } as const;
  const status: RolloutStatus = {
    prefix: 'shop/',
    open: null,
    summaries: [],
    regions: [{ region: 'north', reachable: true, groups: [group] }],
    headcount: { registered: instances.length, expected: 1 },
    backlog,
  };
  return statusText(status, { showSecrets: false }).split('\n').slice(4, -1);
}

const long = 'waiting to try the stored version, which did not start on web-7: the command exited with 1';

test('a reason that the table shortens appears in full, once for all its instances', () => {
  expect(notesOf([long, 'short', long, `${long}\n`])).toEqual([`web-0, web-2: ${long}`, `web-3: ${long}\\n`]);
});

test('only the first few long reasons appear in full', () => {
  expect(notesOf([...'0123456'].map((digit) => long + digit)).slice(4)).toEqual([
    `web-4: ${long}4`,
    'Use -o json to see the other reasons in full',
  ]);
});

test('the status says how to end the attempts at a stored version that does not start', () => {
  const notesFor = (reason: string): string[] => notesOf(['x'], { count: 1, groups: [{ reason, names: ['web-0'] }] });
  expect(notesFor('failure')[1]).toContain('skerry changes shop/');
  expect(notesFor('slot')).toHaveLength(1);
});
