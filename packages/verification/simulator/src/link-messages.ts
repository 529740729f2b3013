import type { RegionId } from '@skerry/base';
import { decodeLinkFrame } from '@skerry/replica';
import type { Links } from '@skerry/testing/internal';

interface Sent {
  readonly kind: ReturnType<typeof decodeLinkFrame>['kind'];
  readonly from: RegionId;
  readonly to: RegionId;
}

/** Reports each message between two regions. A relayed message is reported on its last link, under its original sender. */
export function observeLinkMessages(links: Links | null, observe: (sent: Sent) => void): void {
  links?.observers.push((frame, { from, to }) => {
    const message = decodeLinkFrame(frame);
    if (message.kind !== 'parcels') return observe({ kind: message.kind, from, to });
    for (const parcel of message.parcels)
      if (parcel.path.length === 0) observe({ kind: decodeLinkFrame(parcel.frame).kind, from: parcel.from, to });
  });
}
