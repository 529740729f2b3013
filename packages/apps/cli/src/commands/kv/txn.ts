import { readText } from '@skerry/base';
import { exitCode } from '@skerry/processes';
import { Command } from 'commander';
import type { Regions } from '../../shared/cluster/call-options.ts';
import { formatJson, visible } from '../../shared/output/format.ts';
import {
  bypassOption,
  bytesOf,
  messageOption,
  schemaOption,
  withBypass,
  withMessage,
  withSkipSchema,
  type BypassFlags,
  type CallFlags,
  type MessageFlags,
  type SchemaFlags,
} from '../../shared/invocation/call-flags.ts';
import {
  keyCallOptions,
  onInvocation,
  withConnection,
  withDeadline,
  withGlobal,
  withWaitRegions,
  type CliContext,
} from '../../shared/invocation/command.ts';
import { directWrite, refuseIfExpired } from '../../shared/invocation/direct-write.ts';
import { withAllowExpired, type ExpiryFlags } from '../../shared/invocation/expiry-flags.ts';
import { describeFailure } from '../../shared/invocation/print-responses.ts';
import { isGlobalCondition, scopeOption, withScope, type ScopeFlags } from '../../shared/invocation/scope.ts';
import { explainGlobalTimeout } from '../../shared/waiting/call-reason.ts';

export function txnCommand(context: CliContext): Command {
  const command = withSkipSchema(
    withMessage(withBypass(withScope(withWaitRegions(withDeadline(withConnection(new Command('txn'))))))),
  )
    .description('run a transaction, and print the result of each step; exit code 2 if its else branch ran')
    .argument('<json>', 'the body of POST /v1/txn, or - to read it from standard input')
    .addHelpText(
      'after',
      `
A transaction that tests one key, and then only sets or deletes that plain value, has one winner in the whole cluster.
With several regions, any other transaction with a condition and a write needs --scope region. The home region then
decides by itself, so the condition can hold in every region at the same time.

Examples:
  skerry kv txn '{"then": [{"boundedCounter": "stock/tea", "take": 2}, {"counter": "sold/tea", "add": 2}]}'
  skerry kv txn '{"if": [{"key": "seat/1", "version": null}], "then": [{"set": "seat/1", "value": "ana"}]}'
  cat transfer.json | skerry kv txn - --scope region`,
    );
  return onInvocation<CallFlags<Regions> & ScopeFlags & MessageFlags & SchemaFlags & BypassFlags & ExpiryFlags>(
    context,
    withAllowExpired(withGlobal(command)),
    directWrite(async (invocation, flags, [json = '']) => {
      const { terminal, output } = invocation;
      const { parseTxn, printable } = await import('./txn-json.ts');
      const { message, ...txn } = parseTxn(readText(await bytesOf(json, invocation)));
      const deadlines = [...(txn.then ?? []), ...(txn.else ?? [])].flatMap((step) =>
        'expiresAtMs' in step && typeof step.expiresAtMs === 'number'
          ? { option: 'the expiresAtMs of a step', expiresAtMs: step.expiresAtMs }
          : [],
      );
      // A node refuses any other condition with such a write.
      const isSwap = (txn.if ?? []).length > 0 && (txn.then ?? []).some((step) => 'set' in step || 'delete' in step);
      if (flags.allowExpired !== true)
        await refuseIfExpired(invocation, deadlines, {
          isGlobal: isSwap ? isGlobalCondition(invocation.db, flags) : flags.waitRegions === 'global',
        });
      const response = await invocation.db.txn(txn, {
        // The steps are known only now, so the client checks whether they can be global.
        ...keyCallOptions(flags as CallFlags, terminal),
        ...scopeOption(flags),
        ...(message !== undefined && { message }),
        ...messageOption(flags),
        ...schemaOption(flags),
        ...bypassOption(flags),
      });
      const isGlobal = isSwap && isGlobalCondition(invocation.db, flags);
      invocation.checkOrigin(isGlobal ? { ...response, region: null } : response);
      const { succeeded, short } = response;
      const results = await Promise.all(response.results.map(printable));
      if (output === 'json') terminal.out(formatJson({ ...response, results }));
      else
        for (const { key, value } of results) terminal.out(`${visible(key)}\t${visible(formatJson(value).trim())}\n`);
      const failure = describeFailure({ ...response, version: null });
      const reason =
        short.length > 0 ? `this region's share of ${short.join(', ')} is too small` : 'a condition failed';
      if (output !== 'json' && (failure !== null || !succeeded))
        terminal.err(`${failure?.text ?? `else ran, because ${visible(reason)}`}\n`);
      if (isGlobal) await explainGlobalTimeout(invocation, response);
      return failure?.code ?? (succeeded ? exitCode.valid : exitCode.refused);
    }),
  );
}
