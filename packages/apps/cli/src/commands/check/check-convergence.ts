import { isSameEntry } from '@skerry/protocol';
import { Command, Option } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { checkConvergence, type DifferingKey, type Verdict } from './convergence.ts';
import { countOf, formatJson, formatTable, shorten, visible } from '../../shared/output/format.ts';
import { shownJsonOrError, shownOf, shownTextOrError } from '../../shared/output/shown.ts';
import { hiddenKeys, hiddenText, withShowSecrets } from '../../shared/history/secrets.ts';
import { explainingWait } from '../../shared/base/wait-notice.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import {
  collectList,
  onInvocation,
  parseCount,
  parseDuration,
  withConnection,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

interface ConvergenceFlags extends ConnectionFlags {
  readonly showSecrets?: boolean;
  readonly region?: readonly string[];
  readonly allRegions?: boolean;
  readonly prefix?: string;
  readonly timeout: number;
  readonly limit: number;
}

export function convergenceCommand(context: CliContext): Command {
  const command = withShowSecrets(withConnection(new Command('convergence')))
    .description(
      'compare every key on all nodes of all regions; exit code 1 if they do not converge before the timeout',
    )
    .addOption(new Option('--all-regions', 'compare the nodes of all regions (default)').conflicts('region'))
    .option('--region <names>', 'compare only these comma-separated regions', collectList)
    .option('--prefix <prefix>', 'compare only the keys that start with this prefix')
    .option('--timeout <ms>', 'milliseconds to wait for the nodes to converge', parseDuration, 30_000)
    .option('--limit <count>', 'maximum number of differing keys to print', parseCount, 20)
    .addHelpText(
      'after',
      `
The check waits until no node has pending quorum-less writes, then compares the versions and values in each node's local
view. An unreachable node fails the check. Stop writing first, because ongoing writes can keep the check from passing.

Example:
  skerry check convergence --timeout 60000`,
    );
  return onInvocation<ConvergenceFlags>(context, command, async (invocation, flags) => {
    const { db, terminal, output } = invocation;
    const spinner = new Spinner(terminal);
    let progress = 'connecting to the nodes';
    let verdict: Verdict;
    try {
      const checking = checkConvergence(db, {
        connect: context.connect,
        signal: terminal.interrupted,
        regions: flags.region ?? null,
        prefix: flags.prefix ?? '',
        timeoutMs: flags.timeout,
        limit: flags.limit,
        onProgress: (text) => {
          progress = text;
          spinner.show(text);
        },
      });
      verdict = await explainingWait(terminal, () => visible(`the check has not finished: ${progress}`), checking);
    } catch (error) {
      if (terminal.interrupted.aborted) throw new CliError('interrupted before the check finished');
      throw error;
    } finally {
      spinner.end();
    }
    const values = verdict.differing.flatMap(({ key, views }) =>
      views.map(({ entry }) => ({ key, to: entry?.value ?? null })),
    );
    const hidden = await hiddenKeys(invocation, flags, values);
    if (output === 'json') terminal.out(formatJson(await verdictJson(verdict, hidden)));
    else await printVerdict(invocation, verdict, hidden);
    return verdict.isEqual ? exitCode.valid : exitCode.failure;
  });
}

async function printVerdict({ terminal }: Invocation, verdict: Verdict, hidden: ReadonlySet<string>): Promise<void> {
  const { nodes, keyCount, differing, differingCount, missing, pending, evicted } = verdict;
  if (differing.length > 0) {
    const rows = [];
    for (const { key, views } of differing) {
      for (const [view, ...others] of groupsOf(views)) {
        if (view === undefined) continue;
        const names = [view, ...others].map(({ node }) => node).join(', ');
        rows.push({ key, names, version: view.entry?.version ?? null, text: await valueText(view, hidden.has(key)) });
      }
    }
    terminal.out(
      formatTable(rows, [
        { heading: 'KEY', cell: ({ key }) => key },
        { heading: 'VERSION', cell: ({ version }) => version },
        { heading: 'VALUE', cell: ({ text }) => text },
        { heading: 'NODES', cell: ({ names }) => names },
      ]),
    );
  }
  for (const { region, node, problem } of missing)
    terminal.err(`not compared: ${visible(node ?? region)}: ${visible(problem)}\n`);
  for (const { node, count } of pending) terminal.err(`${visible(node)} has ${count} pending writes\n`);
  for (const region of evicted) terminal.err(`not compared: ${visible(region)} is evicted\n`);
  const regionCount = new Set(nodes.map(({ region }) => region)).size;
  const [all, where] = [countOf(keyCount, 'key'), `on ${nodes.length} nodes of ${countOf(regionCount, 'region')}`];
  const found = verdict.isEqual
    ? `equal: ${all}`
    : differingCount === 0
      ? `not known to be equal: ${all}`
      : `${differingCount} of ${all} ${differingCount === 1 ? 'differs' : 'differ'}`;
  terminal.out(`${found} ${where}\n`);
}

type NodeView = DifferingKey['views'][number];

/** Groups the nodes that have the same entry. */
function groupsOf(views: readonly NodeView[]): NodeView[][] {
  const groups: NodeView[][] = [];
  for (const view of views) {
    const group = groups.find(([first]) => first !== undefined && isSameEntry(first.entry, view.entry));
    if (group === undefined) groups.push([view]);
    else group.push(view);
  }
  return groups;
}

const previewLengthMax = 60;

async function valueText({ entry }: NodeView, isHidden: boolean): Promise<string> {
  const shown = entry === null ? null : shownOf(entry);
  if (shown === null) return '(no key)';
  return isHidden ? hiddenText : shorten(await shownTextOrError(shown), previewLengthMax);
}

async function verdictJson(verdict: Verdict, hidden: ReadonlySet<string>): Promise<object> {
  const { isEqual, nodes, keyCount, differing, differingCount, missing, pending, evicted } = verdict;
  const told = [];
  for (const { key, views } of differing) {
    const values = [];
    for (const { region, node, entry } of views) {
      const shown = entry === null ? null : shownOf(entry);
      values.push({
        region,
        node,
        version: entry?.version ?? null,
        ...(shown !== null && hidden.has(key) ? { hidden: true } : { value: await shownJsonOrError(shown) }),
      });
    }
    told.push({ key, values });
  }
  const compared = nodes.map(({ region, node }) => ({ region, node }));
  return {
    equal: isEqual,
    keys: keyCount,
    differing: differingCount,
    differingKeys: told,
    compared,
    missing,
    pending,
    evicted,
  };
}
