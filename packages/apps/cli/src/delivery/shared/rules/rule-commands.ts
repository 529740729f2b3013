import {
  changeRuleInputOf,
  changeRuleNouns,
  changeRuleProblem,
  nameText,
  safeguardText,
  safeguardWarnings,
  weakeningProblem,
  wholePrefixAdvice,
  type ChangeRule,
  type RuleScope,
  unmatchedWarnings,
  type KeyLister,
} from '@skerry/delivery-records';
import { Command, InvalidArgumentError } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { formatJson, formatTable, visible, type Column } from '../../../shared/output/format.ts';
import { ruleJson } from './rule-text.ts';
import type { CallFlags } from '../../../shared/invocation/call-flags.ts';
import {
  callOptions,
  collect,
  onRun,
  onInvocation,
  runInvocation,
  withConnection,
  withDeadline,
  withWaitRegions,
  type CliContext,
  type Invocation,
} from '../../../shared/invocation/command.ts';
import { changeRule, printWarnings } from './confirmation.ts';
import { isTypedError } from '../../../shared/base/typed-error.ts';

/* The subcommands that `skerry protect` and `skerry freeze` share. */

export interface ScopeFlags extends CallFlags {
  readonly keys: readonly string[];
  readonly except?: readonly string[];
  readonly message?: string;
  readonly allowWeaker?: boolean;
}

/** The rules of one command. Those of `skerry protect` include the global protections. */
type Kind = 'protection' | 'freeze';

const commandNames: Readonly<Record<Kind, string>> = { protection: 'protect', freeze: 'freeze' };

const confirmationHelp = `
The command needs "operate". It prints the regions that have confirmed the change, and warns of the others, which keep their
earlier rules until they are reachable. With --wait-regions all and --timeout, it exits with code 3 unless all have confirmed.`;

function commandKindOf({ kind }: ChangeRule): Kind {
  return kind === 'freeze' ? kind : 'protection';
}

function changeCommand(name: string, description: string): Command {
  return withWaitRegions(withDeadline(withConnection(new Command(name))))
    .description(description)
    .argument('<name>', 'the name of the rule')
    .addHelpText('after', confirmationHelp);
}

/** Declares `set` with the flags that both commands have. */
export function setCommand(kind: Kind): Command {
  return changeCommand('set', `create a ${kind}, or replace all of it`)
    .requiredOption(
      '--keys <pattern>',
      'keys to cover, in quotes: * matches within one segment, and ** matches anything; repeatable',
      collectPattern,
    )
    .option('--except <pattern>', 'keys to leave out, such as a kill switch; repeatable', collectPattern)
    .option('-m, --message <text>', 'a note that every refusal shows')
    .option('--allow-weaker', 'replace the rule of this name although it refuses changes that the new one allows');
}

/** A prefix in place of a pattern would cover nothing, and nobody would notice until the rule is needed. */
function collectPattern(pattern: string, before: readonly string[] | undefined): string[] {
  if (pattern.endsWith('/'))
    throw new InvalidArgumentError(`It matches no key under that prefix. ${visible(wholePrefixAdvice(pattern))}.`);
  return collect(pattern, before);
}

export function onSet<Flags extends ScopeFlags>(
  context: CliContext,
  command: Command,
  ruleOf: (scope: RuleScope, flags: Flags) => ChangeRule,
): Command {
  return onRun<Flags>(context, command, (flags, [name = '']) => {
    const { keys, except = [], message = null } = flags;
    const rule = ruleOf({ name, keys, except, message }, flags);
    const problem = changeRuleProblem(rule);
    if (problem !== null) throw new CliError(`invalid ${changeRuleNouns[rule.kind]}: ${problem}`);
    return runInvocation(context, flags, async (invocation) => {
      const namesakes = (await rulesOf(invocation, commandKindOf(rule), flags)).filter((one) => one.name === name);
      const before = namesakes.find(({ kind }) => kind === rule.kind) ?? null;
      // The write would add a rule where the user expects to replace one, and no write satisfies both kinds of protection.
      if (before === null && namesakes[0] !== undefined)
        throw new CliError(
          `Adding or omitting --global cannot replace ${safeguardText(namesakes[0])}. Choose another name, or first run skerry protect rm ${name}`,
          exitCode.refused,
        );
      const weakening = weakeningProblem({ before, after: rule }, Date.now(), '--allow-weaker');
      if (weakening !== null && flags.allowWeaker !== true) throw new CliError(visible(weakening), exitCode.refused);
      const code = await changeRule(invocation, flags, {
        write: (options) =>
          invocation.db
            .setChangeRule(changeRuleInputOf(rule), { ...options, allowWeaker: true })
            .then(invocation.checkOrigin),
        text: `set ${safeguardText(rule)}`,
        json: ruleJson(rule),
        warnings: safeguardWarnings({ before, after: rule }, Date.now()),
      });
      if (code === exitCode.valid) printWarnings(invocation.terminal, await unmatchedPatternWarnings(invocation, rule));
      return code;
    });
  });
}

export function removeCommand(context: CliContext, kind: Kind): Command {
  const command = changeCommand('rm', `delete a ${kind}; exit code 2 if it does not exist`).alias('del');
  if (kind === 'protection') command.option('--global', 'delete only the global protection of this name');
  return onInvocation<CallFlags & { readonly global?: boolean }>(
    context,
    command,
    async (invocation, flags, [name = '']) => {
      // Other tools can give both kinds of protection one name. The protection by rollouts is listed last, and is then the default.
      const rule = (await rulesOf(invocation, kind, flags)).findLast(
        (one) => one.name === name && (flags.global !== true || one.kind === 'global'),
      );
      if (rule === undefined) {
        if (invocation.output === 'json')
          invocation.terminal.out(formatJson({ kind, name, valid: false, reason: 'not-found' }));
        throw new CliError(
          `this region has no ${flags.global === true ? changeRuleNouns.global : kind} ${JSON.stringify(name)} that the token may see; see skerry ${commandNames[kind]} ls`,
          exitCode.refused,
        );
      }
      return changeRule(invocation, flags, {
        write: (options) =>
          invocation.db.deleteChangeRule({ kind: rule.kind, name }, options).then(invocation.checkOrigin),
        text: `deleted ${nameText(rule)}`,
        json: ruleJson(rule),
        warnings: safeguardWarnings({ before: rule, after: null }, Date.now()),
      });
    },
  );
}

type ListFlags = CallFlags & { readonly local?: boolean };

async function rulesOf({ db, terminal }: Invocation, kind: Kind, flags: ListFlags): Promise<ChangeRule[]> {
  const { regions: _, ...call } = callOptions(flags, terminal);
  const rules = await db.changeRules({ ...call, consistent: flags.local !== true });
  return rules.filter((rule) => commandKindOf(rule) === kind);
}

/** `columns` are those of the kind, and follow the name. */
export function listCommand<Rule extends ChangeRule>(
  context: CliContext,
  kind: Kind,
  columns: readonly Column<Rule>[],
): Command {
  const command = withDeadline(withConnection(new Command('ls')))
    .description(`list the ${kind}s of the keys that the token may read or write`)
    .option('--local', 'read from a single node, without a quorum; the result may be stale');
  return onInvocation<ListFlags>(context, command, async (invocation, flags): Promise<ExitCode> => {
    const { terminal, output } = invocation;
    const rules = (await rulesOf(invocation, kind, flags)) as Rule[];
    if (output === 'json') terminal.out(formatJson(rules.map(ruleJson)));
    else if (rules.length === 0) terminal.err(`No ${kind} covers a key that the token may read or write.\n`);
    else
      terminal.out(
        formatTable(rules, [
          { heading: 'NAME', cell: ({ name }) => name },
          ...columns,
          { heading: 'KEYS', cell: ({ keys }) => keys.join(' ') },
          { heading: 'EXCEPT', cell: ({ except }) => except.join(' ') || null },
          { heading: 'MESSAGE', cell: ({ message }) => message },
        ]),
      );
    return exitCode.valid;
  });
}

/** A mistyped pattern leaves production open or freezes a kill switch, and nobody would notice until the rule is needed. */
async function unmatchedPatternWarnings(
  { db, checkOrigin, terminal }: Invocation,
  { keys, except }: RuleScope,
): Promise<string[]> {
  const call = { blocking: false, signal: terminal.interrupted, consistent: true, keysOnly: true };
  const list: KeyLister = async ({ prefix, ...query }) => {
    try {
      const page = checkOrigin(await db.list(prefix, { ...call, ...query }));
      return page.timeout ? null : page;
    } catch (error) {
      // The rule is stored, which a failed query must not hide.
      if (!isTypedError(error)) throw error;
      return null;
    }
  };
  return [...(await unmatchedWarnings('--keys', keys, list)), ...(await unmatchedWarnings('--except', except, list))];
}
