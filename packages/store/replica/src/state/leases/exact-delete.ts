import type { ChangeDefinitions } from '../machine.ts';
import { promotionLayout, type Promotion } from '../offline/promotion.ts';

/**
 * Deletes the write of a lease that has ended, and no later write (`leases/exact-deletes.ts`). It merges like a promoted
 * delete, but needs no retry record and no writer of its own.
 */
export interface ExactDeleteCommand {
  readonly kind: 'exactDelete';
  /** The operation's dot is a placeholder for the next dot of the region's log. */
  readonly write: Promotion;
}

export const exactDeleteCommands: ChangeDefinitions<ExactDeleteCommand> = {
  exactDelete: {
    code: 122,
    fields: { write: promotionLayout },
    apply({ header, values, owns }, { write }) {
      if (header.reseeding !== null || !owns(write.key)) return;
      const dot = values.own.nextDot();
      values.own.useDot();
      values.promote({ ...write, op: { ...write.op, dot } });
    },
  },
};
