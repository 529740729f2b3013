import type { Left } from '@skerry/client';
import { Command } from 'commander';
import type { ViewResult } from '../../shared/cluster/results.ts';
import { visible } from '../../shared/output/format.ts';
import type { Shown } from '../../shared/output/shown.ts';
import { withBypass } from '../../shared/invocation/call-flags.ts';
import { withConnection, withDeadline, withWaitRegions, type Invocation } from '../../shared/invocation/command.ts';
import { amountsOf } from './amounts.ts';
import type { ChangeOf, CliTypeOf, TypeContext } from './type.ts';
import { onUpdate, parseAmount, readCommand, viewResult } from './typed.ts';

export const bounded: CliTypeOf<'boundedCounter'> = {
  command: (cli) => command({ cli, type: bounded }),
  read: async (client, key, options) => viewResult(await client.boundedCounter(key).get(options), shown),
  update: async (client, { key, change: { action, amount } }, options) =>
    viewResult(await client.boundedCounter(key)[action](amount, options), shown),
  explainRefusal,
  changesTo(stored, now) {
    // Only an addition creates a bounded counter, so a sold-out one takes its unit back.
    if (now === null && stored.total === 0n) return [...changesOf('add', 1n), ...changesOf('take', 1n)];
    const difference = stored.total - (now?.type === 'boundedCounter' ? now.total : 0n);
    if (difference === 0n) return [];
    return difference > 0n ? changesOf('add', difference) : changesOf('take', -difference);
  },
  restore(loser) {
    const total = loser.type === 'boundedCounter' ? loser.total : 0n;
    return total === 0n ? 'its remaining amount was 0' : changesOf('add', total);
  },
};

function changesOf(action: 'add' | 'take', total: bigint): ChangeOf<'boundedCounter'>[] {
  return amountsOf(total).map((amount) => ({ type: 'boundedCounter', action, amount }));
}

function shown({ total, regions }: Left): Shown {
  return { type: 'boundedCounter', total, regions };
}

const regionsTimeoutMs = 1_000;

/** A refusal shows the total, which looks sufficient if other regions hold the rest. */
async function explainRefusal(
  { db, terminal }: Invocation,
  { amount }: ChangeOf<'boundedCounter'>,
  { view, region: own }: ViewResult,
): Promise<void> {
  if (view?.type !== 'boundedCounter' || view.total < amount) return;
  if (view.regions.some(({ region, left }) => region === own && left >= amount))
    return terminal.err(
      'This region withholds its share, because it has started from a copy or from older disks. Run skerry status for the next step\n',
    );
  // The refusal stands even if the states of the regions are unknown.
  const known = await db.regions({ signal: terminal.interrupted, timeoutMs: regionsTimeoutMs }).catch(() => null);
  const shares = view.regions.flatMap(({ region, left }) => {
    const state = known === null ? 'up' : (known.find((one) => one.region === region)?.state ?? 'removed');
    return region === own || left === 0n ? [] : [{ region, left, state }];
  });
  if (shares.length === 0) return;
  const sum = (some: typeof shares): bigint => some.reduce((total, { left }) => total + left, 0n);
  const unreachable = sum(shares.filter(({ state }) => state !== 'up'));
  const holders = shares.map(
    ({ region, left, state }) => `${region} holds ${left}${state === 'up' ? '' : ` and is ${state}`}`,
  );
  const advice =
    view.total - unreachable >= amount
      ? 'More has been requested, so try again shortly'
      : `No other region can take a lost region's share: see docs/data-types.md#bounded-counters`;
  terminal.err(`${visible(`This region holds ${view.total - sum(shares)}; ${holders.join('; ')}`)}. ${advice}\n`);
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
      onUpdate(context, one, (_invocation, [, amount = '1']) => ({
        type: 'boundedCounter',
        action,
        amount: parseAmount(amount),
      })),
    );
  }
  return all;
}
