import { statusWith, type Faults } from '@skerry/diagnosis/testing';
import { expect, test } from 'vitest';
import { troubleText } from './trouble.ts';

const shape = { a: 3, b: 3, c: 3 };
const nodes = Object.keys(shape).flatMap((region) => [1, 2, 3].map((at) => ({ region, node: `${region}-${at}` })));
const regionB = ['b-1', 'b-2', 'b-3'];

/** The text of a command that is connected to the region `a`. */
function textOf(faults: Faults): string {
  const { dead = [], hidden = [], evicted = [], change = {} } = faults;
  const asked = nodes.filter(({ region }) => !evicted.includes(region));
  return troubleText(
    'a',
    asked.map(({ region, node }) => ({
      region,
      node,
      reply: [...dead, ...hidden].includes(node)
        ? { problem: 'refused' }
        : { ...statusWith(shape, node, faults), ...change[node] },
    })),
  );
}

const halt = { id: 'halted 0', title: 'A replica has halted', what: 'It wrote "k".', todo: 'Correct it.' };
const upgrade = { id: 'upgrade', title: 'Finalize', what: 'The upgrade is open.', todo: 'Finalize it.' };
const notShown = 'so a halt or a full disk there is not shown';

test.each<readonly [string, Faults, readonly string[]]>([
  ['no fault', {}, []],
  ['a lost region that was evicted', { dead: regionB, evicted: ['b'] }, []],
  ['faults that the table shows', { dead: ['a-3'], change: { 'a-1': { storageFull: true, exposed: 'no TLS' } } }, []],
  ['a full disk', { change: { 'b-2': { storageFull: true } } }, ['Trouble in b: The disk of b-2 is full.']],
  ['a halt', { change: { 'c-1': { warnings: [halt] } } }, ['Trouble in c: A replica has halted.']],
  ['a dead node', { dead: ['b-3'] }, ['Trouble in b: Node b-3 is down.']],
  ['a cut between own followers', { cutPeers: ['a-2 a-3'] }, ['Trouble in a: The link between a-2 and a-3 is down.']],
  ['a cut between other followers', { cutPeers: ['b-2 b-3'] }, ['Trouble in b: The link between b-2 and b-3 is down.']],
  ['an own node without links', { isolated: ['a-3'] }, ['Trouble in a: Node a-3 is partitioned from its region.']],
  ['a broken link', { cutLinks: ['b c'] }, ['Trouble: The link between b and c is down.']],
  [
    'a lost region',
    { dead: regionB },
    ['Trouble in b: Region b is down or unreachable.', `Could not ask b, ${notShown} (b-1: refused).`],
  ],
  [
    'a region that only this machine cannot reach',
    { hidden: regionB },
    [`Could not ask b, ${notShown} (b-1: refused).`],
  ],
  ['such a node', { hidden: ['b-2'] }, [`Could not ask b-2 of b, ${notShown} (b-2: refused).`]],
  [
    'one warning in two regions',
    { change: { 'b-1': { warnings: [upgrade] }, 'c-1': { warnings: [upgrade] } } },
    ['Trouble in b, c: Finalize.'],
  ],
  [
    'a warning that the own region has too',
    { change: { 'a-1': { warnings: [upgrade] }, 'c-1': { warnings: [upgrade] } } },
    [],
  ],
  [
    'an own region that gives no status',
    { hidden: nodes.map(({ node }) => node) },
    ['Could not ask other regions, because no node of a gave its status.'],
  ],
])('each cause is named once: %s', (_, faults, headings) => {
  expect(textOf(faults).match(/^\S.*/gm) ?? []).toEqual(headings);
});

test('a link to a region that has only just failed is reported as unconfirmed', () => {
  // The region a has noticed the loss of b, and c has not.
  const text = textOf({ cutLinks: ['a b'], hidden: regionB });
  expect(text).toContain('The link between a and b is down');
  expect(text).toMatch(/\nThe regions need a few seconds to notice a failure\. .*\n$/);
});

test("a finding has its effect and its remedy, and a node's text cannot control the terminal", () => {
  const warnings = [{ ...halt, what: 'It wrote "\u001b[2J".' }];
  const text = textOf({ change: { 'b-1': { warnings } } });
  expect(text).toMatch(/^\nTrouble in b: A replica has halted\.\n {2}It wrote .*\n {2}Correct it\.\n$/);
  expect(text).not.toContain('\u001b');
});
