import type { ChangeRuleResponse } from '@skerry/client';
import { unconfirmedWarnings } from '@skerry/delivery-records';
import { exitCode, type ExitCode } from '@skerry/processes';
import type { Terminal } from '../../../shared/base/terminal.ts';
import { isTypedError } from '../../../shared/base/typed-error.ts';
import type { CallOptions } from '../../../shared/cluster/call-options.ts';
import { formatJson, visible } from '../../../shared/output/format.ts';
import { callOptions, type DeadlineFlags, type Invocation } from '../../../shared/invocation/command.ts';
import { describeFailure } from '../../../shared/invocation/print-responses.ts';

/** How long the regions that are up may take to confirm a rule, unless `--timeout` is given. */
const confirmMsDefault = 5_000;

interface RuleChange {
  readonly write: (options: CallOptions) => Promise<ChangeRuleResponse>;
  /** Describes the change once it is stored. */
  readonly text: string;
  readonly json: object;
  /** Says what the change ends or narrows, and which patterns match less than they seem to. */
  readonly warnings: readonly string[];
}

/** Sets or deletes a rule, and prints which regions have confirmed that. A region enforces only the rules that it knows (I31). */
export async function changeRule(invocation: Invocation, flags: DeadlineFlags, change: RuleChange): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const response = await change.write(callOptions(flags, terminal));
  const failed = describeFailure({ ...response, version: null });
  const isStored = response.outcome === 'applied';
  const { confirmed, unconfirmed } = isStored
    ? await confirmationOf(invocation, flags, response)
    : { confirmed: [], unconfirmed: null };
  // An undecided write may still take effect.
  const warnings = isStored || response.outcome === 'undecided' ? change.warnings : [];
  const json = { ...change.json, ...response, confirmed, unconfirmed, ...(warnings.length > 0 && { warnings }) };
  if (output === 'json') terminal.out(formatJson(json));
  else if (isStored) terminal.out(`${visible(change.text)}\nconfirmed by ${confirmed.join(', ')}\n`);
  printWarnings(terminal, [...(isStored ? unconfirmedWarnings(unconfirmed) : []), ...warnings]);
  if (failed !== null) terminal.err(`${failed.text}\n`);
  return failed?.code ?? exitCode.valid;
}

export function printWarnings(terminal: Terminal, warnings: Iterable<string>): void {
  for (const warning of warnings) terminal.err(`Warning: ${visible(warning)}\n`);
}

/** `unconfirmed` is null if the node does not list the regions. It does not wait for a region that is down. */
export async function confirmationOf(
  { db, checkOrigin, terminal }: Invocation,
  { timeout = confirmMsDefault, waitRegions }: Partial<DeadlineFlags>,
  { region, replicatedTo = [] }: Partial<ChangeRuleResponse>,
): Promise<{ readonly confirmed: readonly string[]; readonly unconfirmed: readonly string[] | null }> {
  const signal = terminal.interrupted;
  // The rule is stored, which a failed query must not hide.
  const unknown = (error: unknown): null => {
    if (!isTypedError(error)) throw error;
    return null;
  };
  const call = { regions: 'reachable', blocking: false, timeoutMs: timeout, signal } as const;
  const spread = waitRegions === undefined ? await db.replicated(call).then(checkOrigin).catch(unknown) : null;
  const regions = await db.regions({ signal }).catch(unknown);
  const confirmed = new Set([region ?? db.home, ...replicatedTo, ...(spread?.replicatedTo ?? [])]);
  const others = regions?.filter((one) => one.state !== 'evicted' && !confirmed.has(one.region));
  return { confirmed: [...confirmed].sort(), unconfirmed: others?.map((one) => one.region).sort() ?? null };
}
