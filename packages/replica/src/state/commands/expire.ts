import { expire } from '../expiry.ts';
import type { Changes } from '../machine.ts';
import { retentionLayout, type Retention } from '../retention.ts';

/** Ends what is over by cluster time. It carries the leader's retention settings, so every replica uses the same. */
export interface ExpireCommand {
  readonly kind: 'expire';
  readonly retention: Retention;
}

export const expiry: Changes<ExpireCommand> = {
  expire: {
    code: 10,
    fields: { retention: retentionLayout },
    apply: (machine, { retention }) => expire(machine, retention),
  },
};
