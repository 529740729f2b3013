import { clusterVersionLayout, isLaterVersion, type ClusterVersion } from './cluster-version.ts';
import { moveVoterRecord } from '../legacy/voter-slot.ts';
import type { ChangeDefinitions } from '../machine.ts';

/** Raises the partition's cluster version, so all replicas change their behavior at the same index. It is alone in its log entry. */
export interface FinalizeCommand {
  readonly kind: 'finalize';
  readonly version: ClusterVersion;
}

export const finalizeCommands: ChangeDefinitions<FinalizeCommand> = {
  finalize: {
    code: 120,
    fields: { version: clusterVersionLayout },
    apply(machine, { version }) {
      if (!isLaterVersion(version, machine.header.clusterVersion)) return;
      machine.header.clusterVersion = version;
      moveVoterRecord(machine);
    },
  },
};
