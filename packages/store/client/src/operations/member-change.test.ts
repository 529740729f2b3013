import { nodeId } from '@skerry/base';
import type { ErrorCode } from '@skerry/protocol';
import { expect, it } from 'vitest';
import { SkerryError } from '../errors.ts';
import { FakeCluster, track } from '../testing/fake-cluster.ts';
import { untilChanged } from './member-change.ts';

const spec = { node: nodeId('d'), peerUrl: '', clientUrl: '', adminUrl: '', learner: false, replica: null };
const change = { add: [spec], remove: [nodeId('a')] };

/** Fails successive attempts with `codes`, and returns how many members each attempt tried to add and remove. */
async function asked(codes: ErrorCode[]) {
  const changes: number[][] = [];
  await untilChanged(change, (left) => {
    changes.push([left.add.length, left.remove.length]);
    const code = codes.shift();
    return code === undefined ? Promise.resolve() : Promise.reject(new SkerryError({ code }));
  });
  return changes;
}

it('after a lost response, a membership change retries only the additions and removals that have not taken effect', async () => {
  expect(await asked(['CONNECTION_LOST', 'CONNECTION_LOST'])).toEqual([
    [1, 1],
    [1, 1],
    [1, 1],
  ]);
  expect(await asked(['CONNECTION_LOST', 'MEMBER_EXISTS'])).toEqual([
    [1, 1],
    [1, 1],
    [0, 1],
  ]);
  expect(await asked(['CONNECTION_LOST', 'MEMBER_UNKNOWN', 'MEMBER_EXISTS'])).toEqual([
    [1, 1],
    [1, 1],
    [1, 0],
  ]);
});

it('a membership change fails on any error that is not explained by an earlier attempt whose response was lost', async () => {
  await expect(asked(['MEMBER_UNKNOWN'])).rejects.toMatchObject({ code: 'MEMBER_UNKNOWN', definite: true });
  await expect(asked(['CONNECTION_LOST', 'NO_LEADER'])).rejects.toMatchObject({ code: 'NO_LEADER', definite: false });
});

it('the option force is sent to the node', async () => {
  const cluster = new FakeCluster();
  const db = await cluster.connect();
  track(db.changeMembers({ remove: ['b'], force: true }));
  await cluster.host.settle();
  expect(cluster.requests.at(-1)?.request.operation).toEqual({
    kind: 'changeMembers',
    add: [],
    remove: ['b'],
    force: true,
  });
});
