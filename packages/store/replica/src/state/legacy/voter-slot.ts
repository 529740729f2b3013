import { nodeId } from '@skerry/base';
import type { MemberPlacement, Placement } from '../cluster/placement.ts';
import type { VoterRecord } from '../regions/voter-record.ts';

/* Below cluster version 0.4, partition 0 stores the voter record as 0.3 does: as JSON in the zone of a reserved member name. */

export const voterRecordSlot: MemberPlacement['node'] = nodeId('skerry.voting-regions');

export function voterRecordTraits(stored: VoterRecord): MemberPlacement {
  return { node: voterRecordSlot, zone: JSON.stringify(stored), weight: 0, copies: 0 };
}

export function voterRecordInSlot(placement: Placement): VoterRecord | undefined {
  const traits = placement.traitsOf(voterRecordSlot);
  return traits === null ? undefined : (JSON.parse(traits.zone) as VoterRecord);
}

/** Moves the record, if the slot has one, to the header. */
export function moveVoterRecord(state: { header: { voters?: VoterRecord | undefined }; placement: Placement }): void {
  const stored = voterRecordInSlot(state.placement);
  if (stored === undefined) return;
  state.header.voters = stored;
  state.placement.setTraits(voterRecordSlot, null);
}
