import { count, record, type Field } from '../encoding/record.ts';

/** The leader's retention settings. They travel in the log, so that every replica expires the same records. */
export interface Retention {
  readonly sessionIdleMs: number;
  readonly sessionIdleQuorumlessMs: number;
  readonly receiptCountMax: number;
  readonly ledgerCountMax: number;
  readonly ledgerAgeMs: number;
  readonly tombstoneKeepMs: number;
}

export const retentionLayout: Field<Retention> = record<Retention>({
  sessionIdleMs: count,
  sessionIdleQuorumlessMs: count,
  receiptCountMax: count,
  ledgerCountMax: count,
  ledgerAgeMs: count,
  tombstoneKeepMs: count,
});
