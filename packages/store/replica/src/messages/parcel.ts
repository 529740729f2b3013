import { ByteWriter, type RegionId } from '@skerry/base';
import { bool, bytes, list, record, region, type Field } from '../state/encoding/record.ts';

/** A frame that travels through other regions. Relays never look inside it, so it arrives whole or not at all. */
export interface Parcel {
  /** The region that made the frame. */
  readonly from: RegionId;
  /** The regions after the next one, ending with the destination. It is empty on the last link. */
  readonly path: readonly RegionId[];
  /** True for a heartbeat without news, which the first relay may hold to send it together with others. */
  readonly mayWait: boolean;
  readonly frame: Uint8Array;
}

/** The first byte of every frame between regions. Two bytes for the partition and one for the kind of message follow. */
export const linkFrameVersion = 5;
export const parcelsCode = 34;

export const parcelsLayout: Field<readonly Parcel[]> = list(
  record<Parcel>({ from: region, path: list(region), mayWait: bool, frame: bytes }),
);

/** Encodes the link message `parcels`. Any node handles it, so its partition has no meaning. */
export function encodeParcels(parcels: readonly Parcel[]): Uint8Array {
  const writer = new ByteWriter(256);
  parcelsLayout.write(writer.u8(linkFrameVersion).u16(0).u8(parcelsCode), parcels);
  return writer.finish();
}

/** True if the frame claims to hold parcels. */
export function isParcelsFrame(frame: Uint8Array): boolean {
  return frame[0] === linkFrameVersion && frame[3] === parcelsCode;
}
