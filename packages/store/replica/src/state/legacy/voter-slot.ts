import { nodeId } from '@skerry/base';
import type { MemberPlacement, Placement } from '../placement/placement.ts';
import type { VoterRecord } from '../regions/voter-record.ts';

/* Below cluster version 0.4, partition 0 stores the voter record as 0.3 does: as JSON in the zone of a reserved member name. */

const voterRecordSlot: MemberPlacement['node'] = nodeId('skerry.voting-regions');

/** Moves the record, if the slot has one, to the header. */
export function moveVoterRecord(state: { header: { voters?: VoterRecord | undefined }; placement: Placement }): void {
  const traits = state.placement.traitsOf(voterRecordSlot);
  if (traits === null) return;
  state.header.voters = JSON.parse(traits.zone) as VoterRecord;
  state.placement.setTraits(voterRecordSlot, null);
}
