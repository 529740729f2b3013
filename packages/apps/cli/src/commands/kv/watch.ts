import { Command } from 'commander';
import { exitCode } from '@skerry/processes';
import { watchUntilAborted } from '../../shared/cluster/client-invocation.ts';
import { expiryJson, expiryText, removalText } from '../../shared/output/expiry.ts';
import { formatJson, jsonValue, shorten, visible } from '../../shared/output/format.ts';
import { shownJsonOrError, shownOf, shownTextOrError, type Shown } from '../../shared/output/shown.ts';
import {
  onInvocation,
  parseCount,
  parseHandle,
  withConnection,
  type CliContext,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

interface WatchFlags extends ConnectionFlags {
  readonly prefix?: boolean;
  readonly fromState?: boolean;
  readonly cursor?: string;
  readonly count?: number;
  readonly local?: boolean;
}

const previewLengthMax = 80;

export function watchCommand(context: CliContext): Command {
  const command = withConnection(new Command('watch'))
    .description('print changes as they are committed, one line each, until interrupted')
    .argument('<key>')
    .option('--prefix', 'watch all keys with this prefix')
    .option('--from-state', 'print the current state first')
    .option('--cursor <cursor>', 'resume after this cursor, taken from an earlier watch with -o json', parseHandle)
    .option('--count <count>', 'exit after this many changes', parseCount)
    .option('--local', 'also print the pending writes of the node, which needs no quorum (consistent=false)')
    .addHelpText(
      'after',
      `
With -o json, the last change of each batch includes a cursor. Pass it to --cursor to resume on any node of the region.

With --local, a write that is not committed is marked pending, and its committed value or a delete follows later. A
cursor does not cover pending writes, so --local with --cursor prints the current state first.

Examples:
  skerry kv watch app/mode
  skerry kv watch app/ --prefix --from-state`,
    );
  return onInvocation<WatchFlags>(context, command, async (invocation, flags, [key = '']) => {
    const { terminal, output } = invocation;
    const cursor = flags.cursor ?? (flags.fromState === true ? '' : null);
    let left = flags.count ?? Infinity;
    const options = {
      prefix: flags.prefix === true,
      consistent: flags.local !== true,
      signal: terminal.interrupted,
      ...(cursor === null ? { fromNow: true } : { cursor }),
    };
    for await (const batch of watchUntilAborted(invocation, key, options)) {
      for (const [i, event] of batch.events.slice(0, left).entries()) {
        // The cursor points past the entire batch, so only the last event carries it.
        const last = i === batch.events.length - 1;
        if (output === 'json') {
          const { version } = event;
          const { region, behind } = batch;
          const extra = {
            ...expiryJson(event),
            ...(event.pending && { pending: true }),
            ...(behind === undefined ? {} : { behind }),
            ...(batch.reset === undefined ? {} : { state: true }),
            ...(last ? { cursor: batch.cursor } : {}),
          };
          const content =
            event.view === undefined ? jsonValue(event.value ?? null) : { view: await shownJsonOrError(event.view) };
          terminal.out(formatJson({ key: event.key, ...content, version, region, ...extra }));
        } else {
          const shown = shownOf(event);
          const text = shown === null ? removalText(event) : await describe(shown);
          terminal.out(
            `${visible(event.key)}\t${text}${expiryText(event, '\t')}${event.pending === true ? '\tpending' : ''}\n`,
          );
        }
      }
      await terminal.outDrained();
      left -= batch.events.length;
      if (left <= 0) break;
    }
    return exitCode.valid;
  });
}

/** Formats a value, preceded by its type unless it is a register. */
async function describe(shown: Shown): Promise<string> {
  const text = shorten(await shownTextOrError(shown), previewLengthMax);
  return shown.type === 'register' ? text : `${shown.type} ${text}`;
}
