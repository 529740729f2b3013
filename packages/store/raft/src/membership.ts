import { ByteReader, ByteWriter } from '@skerry/base';
import { decodeConfigState, encodeConfigState } from './codec-state.ts';
import { enterChange, isJoint, isVoter, leaveJoint, membersOf } from './config-change.ts';
import type { RaftCore } from './core.ts';
import { newProgress } from './election.ts';
import { confirmRounds } from './read-index.ts';
import { appendAsLeader, maybeCommit, replicate } from './replication.ts';
import { standDown } from './transfer.ts';
import type { ConfigChange, ConfigState, Entry, ProposeRefusal } from './types.ts';

/*
 * A configuration takes effect when its entry is emitted as committed, whereas the paper (section 6) uses it as soon as
 * it is appended. This is safe for three reasons:
 * - The leader has at most one configuration entry that is not in effect, and proposes none before it has committed an
 *   entry in its own term (Ongaro 2015).
 * - A node that has the entry that leaves a joint configuration also knows that the entry that entered it is committed.
 *   This holds across restarts, because the commit index is persisted with the entries.
 * - A node does not campaign while it knows of a committed configuration that it has not put into effect.
 *
 * When a configuration takes effect, the node persists the commit index immediately instead of with the next entry,
 * which may never arrive in an idle group. Otherwise a node that restarts after a joint configuration has ended would
 * request votes from the outgoing voters again, and a majority of them may have been lost since.
 */

/** Returns the reason why the leader cannot propose a configuration change now, or null if it can. */
export function configRefusal(core: RaftCore): ProposeRefusal | null {
  if (core.log.commit < core.noopIndex) return 'noCommitInTerm';
  return isJoint(core.config) || core.log.delivered < core.configIndexLast ? 'configInProgress' : null;
}

/**
 * Appends the configuration that results from `change`. Returns null if the change has no effect or would leave no
 * voter. The caller must check `configRefusal` first.
 */
export function proposeChange(core: RaftCore, change: ConfigChange): Entry | null {
  const config = enterChange(core.config, change);
  return config === null ? null : appendConfig(core, config);
}

/** Switches to the configuration in `entry`, which has just been emitted as committed. */
export function applyConfigEntry(core: RaftCore, entry: Entry): void {
  const config = decodeConfigState(new ByteReader(entry.data));
  // Send the new commit index now, while the members that are being removed still receive messages.
  if (core.role === 'leader') replicate(core);
  core.config = config;
  core.configDue = true;
  if (core.commitPersisted < entry.index) core.hardStateDue = true;
  if (core.role !== 'leader') return;
  const members = new Set(membersOf(config));
  for (const id of core.peers.keys()) if (!members.has(id)) core.peers.delete(id);
  for (const id of members) if (id !== core.id && !core.peers.has(id)) core.peers.set(id, newProgress(core, id));
  if (core.transferee !== null && !config.voters.includes(core.transferee)) core.transferee = null;
  core.replicationDue = true;
  // The new quorum may be smaller, so pending entries and reads may already have reached it.
  maybeCommit(core);
  confirmRounds(core);
}

/** Proposes leaving a joint configuration as soon as it is in effect, even if an earlier leader began the change. */
export function leaveJointWhenDue(core: RaftCore): void {
  if (core.role !== 'leader' || !isJoint(core.config) || core.log.delivered < core.configIndexLast) return;
  appendConfig(core, leaveJoint(core.config));
}

/** Steps down a leader that is no longer a voter. It has led until its removal was committed and sent (section 6). */
export function standDownIfRemoved(core: RaftCore): void {
  if (core.role === 'leader' && !isVoter(core.config, core.id)) standDown(core, 'no longer a voter');
}

function appendConfig(core: RaftCore, config: ConfigState): Entry {
  const writer = new ByteWriter(64);
  encodeConfigState(writer, config);
  const entry = appendAsLeader(core, 'config', writer.finish());
  core.configIndexLast = entry.index;
  return entry;
}
