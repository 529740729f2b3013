import { expire } from './collection.ts';
import type { ChangeDefinitions } from '../machine.ts';
import { count } from '../encoding/record.ts';
import { retentionLayout, type Retention } from './retention.ts';

/** The commands carry the leader's retention settings, so that every replica uses the same ones. */
export type ExpireCommand =
  /** Removes the records that have expired by cluster time. */
  | { readonly kind: 'expire'; readonly retention: Retention }
  /**
   * Replaces `expire` in a partition whose cluster time is behind the region time, which client IDs carry. It needs cluster
   * version 0.5.
   */
  | { readonly kind: 'expireLagging'; readonly regionMs: number; readonly retention: Retention };

export const expireCommands: ChangeDefinitions<ExpireCommand> = {
  expire: {
    code: 10,
    fields: { retention: retentionLayout },
    apply: (machine, { retention }) => expire(machine, retention, machine.header.clusterMs),
  },
  expireLagging: {
    code: 123,
    fields: { regionMs: count, retention: retentionLayout },
    apply: (machine, { regionMs, retention }) =>
      expire(machine, retention, Math.max(regionMs, machine.header.clusterMs)),
  },
};
