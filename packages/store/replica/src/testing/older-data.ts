import { Raft } from '@skerry/raft';
import { onTestFinished, vi } from 'vitest';
import { Replica } from '../replica.ts';
import { decodeBatch, encodeBatch } from '../state/batch.ts';
import type { Release } from '../state/upgrades/cluster-version.ts';
import { commandBytes, type Command } from '../state/command.ts';
import { causalMergeFeature } from '../state/upgrades/features.ts';
import type { World } from './world.ts';

/**
 * Makes new leaders commit an older cluster version in place of the floor, until the returned function is called. With 1, they also
 * keep the merge rule of 0.1. Such partitions apply consistent writes by the old rules, and serve no consistent reads.
 */
export function writeOlderData(release: Release): () => void {
  const propose = Raft.prototype.propose;
  const older = (command: Command): Command[] => {
    if (command.kind === 'finalize') return [{ kind: 'finalize', version: { release, isOrdered: false } }];
    return command.kind === 'enableCausalMerge' && release === 1 ? [] : [command];
  };
  const spy = vi.spyOn(Raft.prototype, 'propose').mockImplementation(function (this: Raft, data) {
    const batch = decodeBatch(data);
    return propose.call(this, encodeBatch(batch, batch.commands.flatMap(older).map(commandBytes)));
  });
  const end = (): void => spy.mockRestore();
  onTestFinished(end);
  return end;
}

/** Like {@link writeOlderData}, but a sole region also serves consistent reads, so that a test can observe the rules of a replay. */
export function useRulesOf(release: Release): () => void {
  const endWrites = writeOlderData(release);
  const spy = vi.spyOn(Replica.prototype, 'awaitsFloor', 'get').mockReturnValue(false);
  onTestFinished(() => spy.mockRestore());
  return endWrites;
}

/**
 * Marks the region's data as written under the merge rule of 0.1. The mark is stored with the next applied entry. The returned
 * function makes the leaders migrate the data, as they do after an election.
 */
export function markAsLegacy(world: World): () => void {
  const replicas = world.names.flatMap((name) => world.core(name).replicasForTests);
  for (const { state } of replicas)
    state.header.features = new Set([...state.header.features].filter((feature) => feature !== causalMergeFeature));
  return () => {
    for (const { isLeader, proposals } of replicas) if (isLeader) proposals.proposeOwn({ kind: 'enableCausalMerge' });
  };
}
