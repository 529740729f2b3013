import { describe, expect, test } from 'vitest';
import type { DevState, NodeState } from '../../shared/cluster/dev-state.ts';
import { recoveryProblem, voteProblem, type NodeAnswer } from './settled.ts';

type States = Readonly<Record<string, NodeState>>;

/** Regions of three nodes, all running unless `states` overrides that. */
function cluster(states: States = {}, names = ['r1', 'r2']): DevState {
  const nodeOf = (name: string): DevState['regions'][number]['nodes'][number] => ({
    name,
    client: '',
    admin: '',
    log: '',
    pid: 1,
    state: states[name] ?? 'running',
  });
  const regions = names.map((name) => ({ name, nodes: [1, 2, 3].map((n) => nodeOf(`${name}-${n}`)) }));
  return { format: 1, pid: 1, control: { url: '', token: '' }, regions };
}

const healthy: NodeAnswer = {
  notReady: null,
  connectedPeers: ['r1-2', 'r1-3'],
  cut: [],
  cutRegions: [],
  votingRegions: null,
  links: [{ region: 'r2', up: true }],
  partitions: [{ leader: 'r1-1', quorum: true, learners: [] }],
};

const lost = [{ leader: null, quorum: false, learners: [] }];
const learning = [{ leader: 'r1-2', quorum: true, learners: ['r1-1'] }];
const apart = [{ region: 'r2', up: false }];

describe('a restarted node of a dev cluster', () => {
  test.each<[string, States, Partial<NodeAnswer>, Record<string, Partial<NodeAnswer>>, string | null]>([
    ['has recovered when it is ready, connected and linked', {}, {}, {}, null],
    ['has not recovered before it is ready', {}, { notReady: 'it is rebuilt' }, {}, 'r1-1 is not ready: it is rebuilt'],
    [
      'has not recovered before it is connected to its peers',
      {},
      { connectedPeers: ['r1-2'] },
      {},
      'r1-1 is not connected to r1-3',
    ],
    ['has not recovered before it has a leader', {}, { partitions: lost }, {}, 'r1-1 has no leader'],
    ['has not recovered before it is a voter', {}, { partitions: learning }, {}, 'r1-1 is not a voter yet'],
    ['has not recovered before it has a link to the other regions', {}, { links: apart }, {}, 'r1-1 has no link to r2'],
    [
      'needs no leader if its peers are stopped or paused',
      { 'r1-2': 'stopped', 'r1-3': 'paused' },
      { partitions: lost, connectedPeers: [] },
      {},
      null,
    ],
    [
      'needs no connection to a peer that has cut it, even if only the peer records the cut',
      {},
      { connectedPeers: ['r1-2'] },
      { 'r1-3': { cut: ['r1-1'] } },
      null,
    ],
    ['needs no link to a region whose link was cut', {}, { links: apart, cutRegions: ['r2'] }, {}, null],
    [
      'needs no link to a stopped region',
      { 'r2-1': 'stopped', 'r2-2': 'stopped', 'r2-3': 'stopped' },
      { links: apart },
      {},
      null,
    ],
  ])('%s', (_, states, own, others, missing) => {
    const state = cluster(states);
    const names = state.regions.flatMap(({ nodes }) => nodes.filter((node) => node.state === 'running'));
    const answers = new Map(names.map(({ name }) => [name, { ...healthy, ...(name === 'r1-1' ? own : others[name]) }]));
    expect(recoveryProblem(state, 'r1-1', answers)).toBe(missing);
  });

  test('has not recovered before it responds', () => {
    expect(recoveryProblem(cluster(), 'r1-1', new Map([['r1-1', null]]))).toBe('r1-1 is not responding');
  });
});

describe('the rebuilt region r1 of a dev cluster', () => {
  const voting = (voters: string, lagging = ''): Partial<NodeAnswer> => ({
    votingRegions: {
      version: voters === '' ? 0 : 1,
      voters: (voters.match(/r\d/g) ?? []).map((region) => ({ region, counts: !lagging.includes(region) })),
      pending: null,
    },
  });
  const all = 'r1 r2 r3';

  test.each<[string, Record<string, Partial<NodeAnswer> | null>, boolean]>([
    ['is awaited until it knows the voters', { r1: voting('') }, true],
    ['is awaited until it counts', {}, true],
    ['has recovered once it counts', { r1: voting(all) }, false],
    ['is awaited if it is one of two voters', { r2: voting('r1 r2'), r3: null }, true],
    ['is not awaited if it is a non-voter', { r2: voting('r2 r3'), r3: voting('r2 r3') }, false],
    ['is not awaited while another voter is stopped', { r3: null }, false],
    ['is not awaited while another voter has no quorum', { r3: { partitions: lost } }, false],
    ['is not awaited while another voter does not count', { r3: voting(all, 'r3') }, false],
    ['is not awaited while another voter has cut it', { r3: { cutRegions: ['r1'] } }, false],
    ['is not awaited while the other voters are cut apart', { r3: { cutRegions: ['r2'] } }, false],
  ])('%s', (_, changes, isAwaited) => {
    const state = cluster({}, ['r1', 'r2', 'r3']);
    const answers = new Map(
      state.regions.flatMap(({ name: region, nodes }) => {
        const answer = { ...healthy, ...voting(all, region === 'r1' ? 'r1' : ''), ...changes[region] };
        return changes[region] === null ? [] : nodes.map(({ name }) => [name, answer] as const);
      }),
    );
    expect(voteProblem(state, 'r1-1', answers)).toBe(isAwaited ? 'r1 does not vote again yet' : null);
  });
});
