import { expect, test } from 'vitest';
import { EventLog, type Observation } from './events.ts';

interface State {
  readonly peers?: readonly string[];
  readonly voters?: readonly string[];
  readonly leader?: string | null;
  readonly term?: number;
  readonly south?: string;
  readonly votingRegions?: readonly string[];
  readonly isNatsConnected?: boolean;
}

function observationOf(state: State): Observation {
  const { peers = ['b', 'c'], voters = ['a', 'b', 'c'], leader = 'b', term = 1, south = 'up' } = state;
  const partition = { partition: 0, role: 'follower', term, leader, voters, learners: [], quorum: leader !== null };
  return {
    status: { node: 'a', partitions: [partition], storageFull: false, peers },
    regions: [{ region: 'south', state: south }],
    votingRegions: state.votingRegions ?? ['north', 'south'],
    isNatsConnected: state.isNatsConnected ?? true,
    storagePendingMs: 0,
  } as unknown as Observation;
}

/** One observation per second. */
function logOf(...states: readonly State[]): EventLog {
  const log = new EventLog(0);
  states.forEach((state, i) => log.observe(observationOf(state), 1_000 * (i + 1)));
  return log;
}

test('a node that starts and connects to a running cluster logs only its start', () => {
  const log = logOf({ peers: [], leader: null, south: 'down', isNatsConnected: false, votingRegions: [] }, {});
  expect(log.since(0, 5_000)).toEqual([{ id: 1, kind: 'started', subject: '', ageMs: 5_000 }]);
});

test('each step of a leader failover is logged as one event, with its age', () => {
  const elected = { leader: 'c', term: 2 };
  const log = logOf({}, { peers: ['c'], leader: null }, { ...elected, peers: ['c'] }, elected, elected);
  expect(log.since(1, 5_000)).toMatchObject([
    { kind: 'nodeDown', subject: 'b', active: true, ageMs: 3_000 },
    { kind: 'noQuorum', active: true, ageMs: 3_000 },
    { kind: 'noQuorum', active: false, ageMs: 2_000 },
    { kind: 'elected', subject: 'c', partitions: [0], ageMs: 2_000 },
    { kind: 'nodeDown', subject: 'b', active: false, ageMs: 1_000 },
  ]);
});

test('a leader that wins again in a later term counts as elected', () => {
  expect(logOf({}, { term: 2 }).since(1, 2_000)).toMatchObject([{ kind: 'elected', subject: 'b' }]);
});

test('the eviction of a region that is down does not end its outage', () => {
  const log = logOf({}, { south: 'down' }, { south: 'evicted', votingRegions: ['north'] });
  expect(log.since(1, 3_000)).toMatchObject([
    { kind: 'regionDown', subject: 'south', active: true },
    { kind: 'evicted', subject: 'south', active: true },
    { kind: 'voters', regions: ['north'] },
  ]);
});

test('a new member that has not connected yet is not logged as down', () => {
  expect(logOf({}, { voters: ['a', 'b', 'd'] }).since(1, 2_000)).toMatchObject([
    { kind: 'member', subject: 'c', active: false },
    { kind: 'member', subject: 'd', active: true },
  ]);
});

test('a flapping connection cannot grow the log beyond 500 events', () => {
  const log = logOf(...Array.from({ length: 601 }, (_, i) => ({ isNatsConnected: i % 2 === 0 })));
  expect([log.since(0, 0).length, log.lastId]).toEqual([500, 601]);
  expect(log.since(600, 0)).toMatchObject([{ kind: 'natsDown', active: false }]);
});
