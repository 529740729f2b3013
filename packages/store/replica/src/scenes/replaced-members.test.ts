import type { MemberSpec } from '@skerry/api';
import { nodeId, replicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import { set, World } from '../testing/world.ts';

/* I15: a node that was down while a member was replaced follows the new member. */

function specOf(name: string, replica: number): MemberSpec {
  const urls = { peerUrl: `ws://${name}/peer`, clientUrl: '', adminUrl: '' };
  return { node: nodeId(name), replica: replicaId(replica), learner: false, ...urls };
}

it("a node accepts a member's replacement only once the region has admitted it, and rejects the replaced incarnation", () => {
  const world = new World({ nodeCount: 5, partitionCount: 2 });
  world.run(2_000);
  const wordsOfN3 = (): Set<string> => new Set(world.core('n3').admissionTokens());
  const accepts = (replica: number, words: Set<string>): boolean =>
    world.core('n2').acceptsReplacement({ node: nodeId('n3'), replica: replicaId(replica) }, words);
  const oldWords = wordsOfN3();
  world.isolate('n2');
  world.wipe('n3');
  world.start('n3', { join: true });
  expect(accepts(103, wordsOfN3())).toBe(false);
  world.settle(world.call('n1', { kind: 'changeMembers', add: [specOf('n3', 103)], remove: [] }));
  world.until(() => wordsOfN3().size > 0);
  const ofOtherEpoch = new Set(Array.from(wordsOfN3(), (word) => word.replace('=', '=1')));
  expect([accepts(103, ofOtherEpoch), accepts(103, wordsOfN3()), accepts(3, oldWords)]).toEqual([false, true, false]);
  world.heal();
  world.run(1_000);
  world.crash('n2');
  world.start('n2');
  expect(accepts(3, oldWords)).toBe(false);
});

it('a node that catches up slowly does not depose a leader whose addition it has missed', () => {
  const world = new World({ nodeCount: 4, votersAtStart: 3 });
  world.run(2_000);
  world.crash('n2');
  world.settle(world.call('n1', { kind: 'changeMembers', add: [specOf('n4', 4)], remove: [] }));
  const status = (name: string) => world.core(name).status.node().partitions[0]!;
  world.until(() => status('n1').voters.includes(nodeId('n4')));
  world.settle(world.call('n1', { kind: 'transferLeadership', partition: 0, to: nodeId('n4') }));
  const { term } = status('n4');
  world.passes = (_, to, message) => to !== 'n2' || message.kind !== 'raft' || message.message.kind !== 'append';
  world.start('n2');
  world.run(4_000);
  expect(status('n4')).toMatchObject({ role: 'leader', term });
  world.passes = () => true;
  expect(world.settle(world.call('n2', set('k', 'v')))).toMatchObject({ outcome: 'applied' });
});
