import { nodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import { placementWarnings } from './warnings.ts';

const members = ['n1', 'n2', 'n3'].map((name) => ({ node: nodeId(name), learner: name === 'n3' }));
const traits = new Map([[nodeId('n1'), { node: nodeId('n1'), zone: 'a', weight: 100, copies: 2 }]]);
const said = (table: Parameters<typeof placementWarnings>[0]) =>
  placementWarnings(table, members).map(({ what }) => what);

it('placement warns about too few nodes for the replication factor, and about nodes that lack a zone when others have one', () => {
  expect(said(null)).toEqual([]);
  expect(said({ copies: 2, drained: [], traits: new Map() })).toEqual([]);
  expect(said({ copies: 3, drained: [], traits: new Map() })).toEqual([
    'The replication factor is 3, but each partition can have only 2 replicas.',
  ]);
  expect(said({ copies: 2, drained: [], traits })).toEqual(['No zone is known for n2, but other nodes have one.']);
  expect(said({ copies: 1, drained: [nodeId('n2')], traits })).toEqual([]);
});
