import { expire } from '../expiry.ts';
import type { ChangeDefinitions } from '../machine.ts';
import { retentionLayout, type Retention } from '../retention.ts';

/**
 * Removes the records that have expired by cluster time. The command carries the leader's retention settings, so that
 * every replica uses the same ones.
 */
export interface ExpireCommand {
  readonly kind: 'expire';
  readonly retention: Retention;
}

export const expireCommands: ChangeDefinitions<ExpireCommand> = {
  expire: {
    code: 10,
    fields: { retention: retentionLayout },
    apply: (machine, { retention }) => expire(machine, retention),
  },
};
