import { isName, regionId, type RegionId } from '@skerry/base';
import type { LockRegionRule } from '@skerry/protocol';
import { Command } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { pause } from '../../shared/base/pause.ts';
import { explainingWait } from '../../shared/base/wait-notice.ts';
import { reportIfHomeIsDown } from '../../shared/history/home.ts';
import { formatJson, formatTable, visible } from '../../shared/output/format.ts';
import type { CallFlags } from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onInvocation,
  parseDuration,
  withConnection,
  withDeadline,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

const pollMs = 100;
const timeoutMsDefault = 10_000;
/** A poll that starts just before the deadline still gets its response. */
const pollTimeoutMs = 2_000;

type ChangeFlags = ConnectionFlags & { readonly timeout?: number };

export function lockRegionCommand(context: CliContext): Command {
  const lockRegion = new Command('lock-region').addHelpText(
    'after',
    `
The etcd and Consul APIs accept a write that has a condition, a lease or a session only in the lock region of its key, so
that two regions never grant the same lock. The rule with the longest matching prefix applies. Without a rule, only a
cluster of one region accepts such writes. Native calls are not affected.

Examples:
  skerry lock-region ls
  skerry lock-region set '' region-1
  skerry lock-region set services/ any
  skerry lock-region set patroni/ region-2 --home region-1
  skerry lock-region rm services/`,
  );
  for (const make of [listCommand, setCommand, removeCommand]) lockRegion.addCommand(make(context));
  return lockRegion;
}

function listCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('ls')))
    .description('list the rules, and show whether each is in effect')
    .addHelpText(
      'after',
      `
Columns:
  REGION       the region that the rule names; - means that the rule is being removed
  ACCEPTED IN  the regions that accept guarded writes now, as far as the connected region knows
  STATE        "in effect", or what the rule waits for`,
    );
  return onInvocation<CallFlags>(context, command, async ({ db, terminal, output }, flags) => {
    const rules = await db.lockRegions(callOptions(flags, terminal));
    if (output === 'json') terminal.out(formatJson(rules));
    else if (rules.length === 0) terminal.err('No prefix has a lock region.\n');
    else
      terminal.out(
        formatTable(rules, [
          { heading: 'PREFIX', cell: ({ prefix }) => JSON.stringify(prefix) },
          { heading: 'REGION', cell: ({ region }) => region },
          { heading: 'ACCEPTED IN', cell: ({ acceptedIn }) => acceptedIn.join(',') || null },
          { heading: 'STATE', cell: ({ pending }) => pending ?? 'in effect' },
        ]),
      );
    return exitCode.valid;
  });
}

function changeCommand(name: string, description: string): Command {
  return withConnection(new Command(name))
    .description(description)
    .argument('<prefix>', "a key prefix; '' matches every key")
    .option('--timeout <ms>', 'wait this long for the change to take effect, such as 30s (default: 10s)', parseDuration)
    .addHelpText(
      'after',
      `
Any region can set the first rule for a prefix. Only the current lock region can change or remove a rule, and only while
no key under the prefix has a lease or session. Under "any", or after the lock region was evicted, every region can.

Exit codes: 0 in effect; 2 refused; 3 timeout. A change that is stored still takes effect after a timeout.`,
    );
}

function setCommand(context: CliContext): Command {
  const command = changeCommand('set', 'assign the keys under a prefix to a lock region').argument(
    '<region>',
    'a region, or "any" to accept guarded writes everywhere without exclusion between regions',
  );
  return onInvocation<ChangeFlags>(context, command, (invocation, flags, [prefix = '', name = '']) => {
    if (!isName(name)) throw new CliError(`${JSON.stringify(name)} is not a region name; see skerry region ls`);
    return change(invocation, flags, { prefix, region: regionId(name) });
  });
}

function removeCommand(context: CliContext): Command {
  const command = changeCommand('rm', 'remove a rule, so that the rule of the next shorter prefix applies');
  return onInvocation<ChangeFlags>(context, command, async (invocation, flags, [prefix = '']) => {
    const { db, terminal } = invocation;
    const timeoutMs = flags.timeout ?? timeoutMsDefault;
    const rules = await db.lockRegions({ blocking: false, timeoutMs, signal: terminal.interrupted });
    if (!rules.some((rule) => rule.prefix === prefix))
      throw new CliError(
        `the prefix ${JSON.stringify(prefix)} has no rule; see skerry lock-region ls`,
        exitCode.refused,
      );
    return change(invocation, flags, { prefix, region: null });
  });
}

async function change(
  invocation: Invocation,
  { timeout = timeoutMsDefault }: ChangeFlags,
  { prefix, region }: { readonly prefix: string; readonly region: RegionId | null },
): Promise<ExitCode> {
  const { db, terminal, output } = invocation;
  const signal = terminal.interrupted;
  const endMs = db.runtime.nowMs() + timeout;
  const read = async (): Promise<LockRegionRule> => {
    const timeoutMs = Math.max(pollTimeoutMs, Math.ceil(endMs - db.runtime.nowMs()));
    const rules = await db.lockRegions({ blocking: false, timeoutMs, signal }).catch((error: unknown) => {
      signal.throwIfAborted();
      throw new CliError(
        `the change is stored, but its state is unknown (${(error as Error).message}); see skerry lock-region ls`,
        exitCode.timeout,
      );
    });
    return rules.find((one) => one.prefix === prefix) ?? { prefix, region: null, acceptedIn: [], pending: null };
  };
  reportIfHomeIsDown(invocation);
  await db.setLockRegion(prefix, region, { blocking: false, timeoutMs: timeout, signal });
  let rule = await read();
  const poll = async (): Promise<void> => {
    while (rule.region === region && rule.pending !== null && db.runtime.nowMs() < endMs) {
      await pause(db.runtime, pollMs, signal);
      rule = await read();
    }
  };
  await explainingWait(terminal, () => `the change is not in effect yet: ${visible(rule.pending ?? '')}`, poll());
  if (output === 'json') terminal.out(formatJson(rule));
  const name = JSON.stringify(prefix);
  if (rule.region !== region)
    throw new CliError(
      `another change of ${name} was made at the same time and has replaced this one; see skerry lock-region ls`,
      exitCode.refused,
    );
  if (rule.pending !== null)
    throw new CliError(
      `the change is stored but not in effect yet: ${rule.pending}. Skerry keeps trying; see skerry lock-region ls`,
      exitCode.timeout,
    );
  const result = region === null ? `removed the rule for ${name}` : `the lock region of ${name} is ${region}`;
  if (output === 'table') terminal.out(`${visible(result)}\n`);
  return exitCode.valid;
}
