import { Command } from 'commander';
import type { Shown } from '../../shared/output/shown.ts';
import { amountsOf } from './amounts.ts';
import type { ChangeOf, CliTypeOf, TypeContext } from './type.ts';
import { onUpdate, parseAmount, readCommand, viewResult, withUpdateFlags } from './typed.ts';

export const counter: CliTypeOf<'counter'> = {
  command: (cli) => command({ cli, type: counter }),
  read: async (client, key, options) => viewResult(await client.counter(key).get(options), shown),
  async update(client, { key, change }, options) {
    const handle = client.counter(key);
    return viewResult(
      await (change.action === 'add' ? handle.add(change.amount, options) : handle.reset(options)),
      shown,
    );
  },
  changesTo(stored, now) {
    const total = now?.type === 'counter' ? now.total : null;
    return total === stored.total ? [] : additionsOf(stored.total - (total ?? 0n));
  },
  restore(loser) {
    const total = loser.type === 'counter' ? loser.total : 0n;
    if (total === 0n) return 'it was a reset, and the ledger does not record which additions it removed';
    return additionsOf(total);
  },
};

function shown(total: bigint): Shown {
  return { type: 'counter', total };
}

/** Adding 0 creates a missing counter. */
function additionsOf(difference: bigint): ChangeOf<'counter'>[] {
  return amountsOf(difference).map((amount) => ({ type: 'counter', action: 'add', amount }));
}

function command(context: TypeContext): Command {
  const counter = new Command('counter').addHelpText(
    'after',
    `
Examples:
  skerry counter add app/visits
  skerry counter add app/visits -3 --local
  skerry counter get app/visits`,
  );
  counter.addCommand(readCommand(context, 'print the total; exit code 2 if the key does not exist'));
  const add = withUpdateFlags('add', 'add an integer and print the new total').argument(
    '[amount]',
    'may be negative; up to 2^53 - 1 (default: 1)',
    parseAmount,
  );
  counter.addCommand(
    onUpdate(context, add, (_invocation, [, amount]) => ({
      type: 'counter',
      action: 'add',
      amount: amount === undefined ? 1n : parseAmount(amount),
    })),
  );
  const reset = withUpdateFlags('reset', 'reset the counter; concurrent additions are preserved');
  counter.addCommand(onUpdate(context, reset, () => ({ type: 'counter', action: 'reset' })));
  return counter;
}
