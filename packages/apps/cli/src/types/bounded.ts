import type { Left } from '@skerry/client';
import { Command } from 'commander';
import type { Shown } from '../output/shown.ts';
import { withBypass } from '../session/call-flags.ts';
import { withConnection, withDeadline, withWaitRegions } from '../session/command.ts';
import { amountsOf } from './amounts.ts';
import type { ChangeOf, CliTypeOf, TypeContext } from './type.ts';
import { onUpdate, parseAmount, readCommand, viewResult } from './typed.ts';

export const bounded: CliTypeOf<'boundedCounter'> = {
  command: (cli) => command({ cli, type: bounded }),
  read: async (client, key, options) => viewResult(await client.boundedCounter(key).get(options), shown),
  update: async (client, { key, change: { action, amount } }, options) =>
    viewResult(await client.boundedCounter(key)[action](amount, options), shown),
  changesTo(stored, now) {
    // Only an addition creates a bounded counter, so a sold-out one takes its unit back.
    if (now === null && stored.total === 0n) return [...changesOf('add', 1n), ...changesOf('take', 1n)];
    const difference = stored.total - (now?.type === 'counter' ? now.total : 0n);
    if (difference === 0n) return [];
    return difference > 0n ? changesOf('add', difference) : changesOf('take', -difference);
  },
  restore(loser) {
    const total = loser.type === 'counter' ? loser.total : 0n;
    return total === 0n ? 'its remaining amount was 0' : changesOf('add', total);
  },
};

function changesOf(action: 'add' | 'take', total: bigint): ChangeOf<'boundedCounter'>[] {
  return amountsOf(total).map((amount) => ({ type: 'boundedCounter', action, amount }));
}

function shown({ total, regions }: Left): Shown {
  const shares = regions.map(({ region, left }) => ({ region, left: left.toString() }));
  return { type: 'counter', total, actual: { type: 'boundedCounter', total: total.toString(), regions: shares } };
}

function command(context: TypeContext): Command {
  const all = new Command('bounded').addHelpText(
    'after',
    `
Each region takes from its own share without contacting other regions. A region that runs low receives more from
regions that have a surplus.

Examples:
  skerry bounded add shop/tickets 500
  skerry bounded take shop/tickets 2         exit code 2 if this region has fewer than 2
  skerry bounded gather shop/tickets 100     transfer from other regions until this region has 100`,
  );
  all.addCommand(
    readCommand(
      context,
      'print the remaining amount (per region with --output json); exit code 2 if the key does not exist',
    ),
  );
  const descriptions = {
    add: 'increase the available amount',
    take: "take an amount from this region's share; take nothing if the share is too small",
    gather: 'transfer from other regions until this region has the amount',
  };
  for (const action of ['add', 'take', 'gather'] as const) {
    const one = withBypass(withWaitRegions(withDeadline(withConnection(new Command(action)))))
      .description(descriptions[action])
      .argument('<key>')
      .argument(action === 'gather' ? '<amount>' : '[amount]', 'from 1 to 2^53 - 1 (default: 1)', parseAmount);
    all.addCommand(
      onUpdate(context, one, (_session, [, amount = '1']) => ({
        type: 'boundedCounter',
        action,
        amount: parseAmount(amount),
      })),
    );
  }
  return all;
}
