import type { RegionId } from '@skerry/base';
import { count, list, optional, record, region, type Alternatives } from '../state/encoding/record.ts';

/** The time of another region when the notice was sent, from a measurement that is `ageMs` old. */
interface RegionTimeReport {
  readonly region: RegionId;
  readonly wallMs: number;
  readonly ageMs: number;
}

/** The peer messages by which a node learns what its peers know about the time; see `RegionClocks`. */
export type ClockNotice =
  | { readonly kind: 'regionClocksAsk'; readonly sentMs: number }
  | {
      readonly kind: 'regionClocks';
      readonly sentMs: number;
      /** The sender's trusted time, or null if that is only the time at which it first started. */
      readonly trustedMs: number | null;
      readonly regions: readonly RegionTimeReport[];
    };

export const clockNotices: Alternatives<ClockNotice> = {
  regionClocksAsk: [75, { sentMs: count }],
  regionClocks: [
    76,
    {
      sentMs: count,
      trustedMs: optional(count),
      regions: list(record<RegionTimeReport>({ region, wallMs: count, ageMs: count })),
    },
  ],
};
