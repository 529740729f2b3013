import { isRuleRefusal } from '@skerry/delivery-records';
import type { RegionStatus } from '@skerry/protocol';
import { CliError, exitCode } from '@skerry/processes';
import { isTypedError } from '../base/typed-error.ts';
import type { Regions } from '../cluster/call-options.ts';
import { readClusterClock } from '../cluster/cluster-clock.ts';
import { lagMsMax, seesOtherRegions } from '../cluster/lag.ts';
import { formatJson, visible } from '../output/format.ts';
import type { DeadlineFlags, Invocation } from './command.ts';
import type { ExpiryFlags } from './expiry-flags.ts';
import { isGlobalCondition, type ScopeFlags } from './scope.ts';

/** A protection or a freeze that a command has found by itself, before its first write. */
export class RuleRefusal extends CliError {
  readonly ruleCode: 'PROTECTED' | 'FROZEN';
  readonly rule: string;

  constructor(ruleCode: RuleRefusal['ruleCode'], { rule, detail }: { readonly rule: string; readonly detail: string }) {
    super(`${ruleCode}: ${detail}`, exitCode.refused);
    this.ruleCode = ruleCode;
    this.rule = rule;
  }
}

/** The node responds from memory. If it is slower than this, the warning is not worth delaying a script. */
const regionsWaitMsMax = 250;
/** After a command of this length, such as an import or one with a prompt, the states of the regions are read again. */
const regionsFreshMs = 2_000;

type Body<Flags> = (invocation: Invocation, flags: Flags, args: readonly string[]) => Promise<number>;

/**
 * Wraps the body of a command that writes keys without a rollout. It prints a refusal by a rule as JSON, refuses a deadline that has
 * passed, and warns of the regions that get the change only later. Warnings go to standard error and change no exit code. The request for the
 * regions runs concurrently with the write.
 */
export function directWrite<
  Flags extends Partial<DeadlineFlags<Regions>> & ExpiryFlags & ScopeFlags & { readonly dryRun?: boolean },
>(body: Body<Flags>, { isCondition = false }: { readonly isCondition?: boolean } = {}): Body<Flags> {
  return async (invocation, flags, args) => {
    const isGlobal = isCondition ? isGlobalCondition(invocation.db, flags) : flags.waitRegions === 'global';
    if (flags.expiresAt !== undefined && flags.allowExpired !== true)
      await refuseIfExpired(invocation, [{ option: '--expires-at', expiresAtMs: flags.expiresAt }], { isGlobal });
    const startMs = performance.now();
    const writing = body(invocation, flags, args);
    const early = readRegions(invocation);
    try {
      const code = await writing;
      const hasWritten = (code === exitCode.valid || code === exitCode.incomplete) && flags.dryRun !== true;
      if (!hasWritten || flags.waitRegions === 'all') return code;
      const isFresh = performance.now() - startMs < regionsFreshMs;
      await warnOfLateRegions(invocation, [], isFresh ? early : readRegions(invocation));
      return code;
    } catch (error) {
      const json = invocation.output === 'json' ? refusalJson(error) : null;
      if (json !== null) invocation.terminal.out(formatJson(json));
      throw error;
    } finally {
      early.request.abort();
    }
  };
}

/** A deadline that a command is about to write. `option` names its source. */
interface Deadline {
  readonly option: string;
  readonly expiresAtMs: number;
}

/** A mistyped year or time zone would otherwise destroy the key's value, and report success. */
export async function refuseIfExpired(
  { db, terminal }: Invocation,
  deadlines: readonly Deadline[],
  { isGlobal }: { readonly isGlobal: boolean },
): Promise<void> {
  if (deadlines.length === 0) return;
  // If the node does not respond, the write waits or times out as its flags say, so this machine's clock must do.
  const clock = await readClusterClock(db, { blocking: false, signal: terminal.interrupted }).catch(() => null);
  const passed = deadlines.find(({ expiresAtMs }) => clock?.hasPassed(expiresAtMs) ?? expiresAtMs <= Date.now());
  // The nodes refuse a global write whose deadline has passed, whatever the flags say.
  const advice = isGlobal ? '' : ' To write it anyway, add --allow-expired';
  if (passed !== undefined)
    throw new CliError(
      `refused: ${passed.option} is in the past (${new Date(passed.expiresAtMs).toISOString()}), so the value would be lost ` +
        `immediately. Nothing was changed.${advice}`,
      exitCode.refused,
    );
}

interface RegionsRead {
  readonly regions: Promise<readonly RegionStatus[]>;
  readonly request: AbortController;
}

/** Never rejects, because the write has succeeded or failed regardless. */
function readRegions({ db }: Pick<Invocation, 'db'>): RegionsRead {
  const request = new AbortController();
  return { regions: db.regions({ signal: request.signal }).catch(() => []), request };
}

/**
 * Warns of the regions that are down or lag, after a write. `unreachable` names those that the command has already failed to reach.
 * A region lags once an earlier write has waited too long for it, because a command does not wait for its own write to replicate.
 */
export async function warnOfLateRegions(
  { db, terminal }: Invocation,
  unreachable: readonly string[],
  read: RegionsRead = readRegions({ db }),
): Promise<void> {
  const cancel = db.runtime.setTimer(regionsWaitMsMax, () => read.request.abort());
  const regions = await read.regions;
  const silent = regions.flatMap(({ region, state }) => (state === 'down' ? [region] : []));
  const own = silent.length === 0 ? null : await db.status({ signal: read.request.signal }).catch(() => null);
  cancel();
  if (own !== null && !seesOtherRegions(own)) {
    const fault = own.partitions.some(({ role }) => role === 'halted') ? 'has a halted replica' : 'has no quorum';
    terminal.err(
      `Warning: ${visible(own.node)} ${fault}, so other regions may get this change only later; skerry status shows why\n`,
    );
    return;
  }
  const down = new Set([...unreachable, ...silent]);
  const lagging = regions.flatMap(({ region, state, unconfirmed }) =>
    state === 'up' && (unconfirmed?.oldestMs ?? 0) > lagMsMax ? [region] : [],
  );
  const warn = (names: readonly string[], state: string, advice = ''): void => {
    if (names.length === 0) return;
    const [is, gets] = names.length === 1 ? ['is', 'gets'] : ['are', 'get'];
    const cause = `${visible(names.toSorted().join(', '))} ${is} ${state}`;
    terminal.err(
      `Warning: ${cause}, and ${gets} this change only later. Clients there may see the old state until then${advice}\n`,
    );
  };
  warn([...down], 'down or unreachable from here');
  warn(
    lagging.filter((region) => !down.has(region)),
    'lagging',
    '; skerry status shows why',
  );
}

/** Null for any other error than a refusal by a rule. */
function refusalJson(error: unknown): object | null {
  if (error instanceof RuleRefusal) {
    const { ruleCode: code, rule, message } = error;
    return { valid: false, reason: code.toLowerCase(), code, rule, message, definite: true };
  }
  if (!isTypedError(error) || !isRuleRefusal(error.code)) return null;
  const { code, detail, details, definite, ticket } = error;
  return {
    valid: false,
    reason: code.toLowerCase(),
    code,
    rule: details.rule,
    message: `${code}: ${detail}`,
    definite,
    ...(ticket !== null && { ticket }),
  };
}
