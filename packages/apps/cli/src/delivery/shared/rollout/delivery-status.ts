import type { Client } from '@skerry/client';
import { backlogText, readOverview, type OpenOverview, type PrefixOverview } from '@skerry/delivery';
import { isInForce, type Freeze } from '@skerry/delivery-records';
import { isTypedError } from '../../../shared/base/typed-error.ts';
import { countOf, shorten, visible } from '../../../shared/output/format.ts';
import { missingLine } from './status-text.ts';
import { latestChangeLine, troubleLines } from './trouble-lines.ts';

/* The lines of `skerry status` about services. They cover the prefixes that the token may read. */

type StatusClient = Parameters<typeof readOverview>[0] & Pick<Client, 'changeRules'>;

const linesShownMax = 20;
const namesShownMax = 3;
const textLengthMax = 80;
/** The status of the nodes must not wait long for the records of a large fleet, or for a node without a quorum. */
const waitMsMax = { overview: 5_000, withoutQuorum: 1_000 };

export async function deliveryStatusText(
  db: StatusClient,
  {
    hasQuorum,
    signal,
    deadline,
  }: { readonly hasQuorum: boolean; readonly signal: AbortSignal; readonly deadline?: AbortSignal },
): Promise<string> {
  const late = new AbortController();
  const timeoutMs = hasQuorum ? waitMsMax.overview : waitMsMax.withoutQuorum;
  const cancel = db.runtime.setTimer(timeoutMs, () => late.abort());
  const call = { blocking: true, signal: AbortSignal.any([signal, late.signal, deadline ?? signal]) };
  const orUnknown =
    (subject: string) =>
    (error: unknown): string => {
      if (!isTypedError(error) || signal.aborted) throw error;
      if (deadline?.aborted === true) return `${subject} are unknown: --timeout has ended\n`;
      const cause = late.signal.aborted ? `reading them took over ${timeoutMs / 1_000} s` : visible(error.message);
      return error.code === 'FORBIDDEN' ? '' : `${subject} are unknown: ${cause}\n`;
    };
  try {
    const texts = await Promise.all([
      // Without a quorum, reports neither change nor expire.
      hasQuorum
        ? readOverview(db, { ...call, namesUnhealthy: true }).then(
            ({ prefixes }) => prefixesText(prefixes),
            orUnknown('Instances and rollouts'),
          )
        : 'Instances and rollouts are unknown: the region has no quorum\n',
      readFreezes(db, { ...call, consistent: hasQuorum }).then(freezesText, orUnknown('Freezes')),
    ]);
    return texts.join('');
  } finally {
    cancel();
  }
}

/** The freezes that have not ended, and that the token may see. */
export async function readFreezes(
  db: Pick<Client, 'changeRules'>,
  options: Parameters<Client['changeRules']>[0],
): Promise<Freeze[]> {
  const rules = await db.changeRules(options);
  return rules.filter((rule): rule is Freeze => rule.kind === 'freeze' && rule.untilMs > Date.now());
}

export function prefixesText(prefixes: readonly PrefixOverview[]): string {
  const section = (title: string, lineOf: (row: PrefixOverview) => string): string =>
    limited(title, prefixes.map(lineOf), 'skerry rollout ls -o json');
  const unknown = prefixes.reduce((sum, row) => sum + row.unknown, 0);
  return [
    section('Unhealthy instances', (row) => unhealthyLine(row) + troubleLines(row).join('') + latestChangeLine(row)),
    section('Missing instances', ({ prefix, instances, expected }) =>
      missingLine(prefix, { registered: instances, expected }),
    ),
    section('Waiting instances', ({ prefix, backlog }) =>
      backlog.count === 0 ? '' : `Waiting instances: ${visible(`${prefix}: ${backlogText(backlog)}`)}\n`,
    ),
    unknown === 0 ? '' : `Instances of unknown health, because their region is unreachable: ${unknown}\n`,
    section('Open rollouts', ({ prefix, rollout }) => (rollout.state === 'open' ? openLine(prefix, rollout) : '')),
  ].join('');
}

function limited(title: string, all: readonly string[], command: string): string {
  const lines = all.filter((line) => line !== '');
  const more = lines.length - linesShownMax;
  return lines.slice(0, linesShownMax).join('') + (more > 0 ? `${title}: ${more} more lines; see ${command}\n` : '');
}

function unhealthyLine({ prefix, instances, unhealthy, unhealthyInstances = [] }: PrefixOverview): string {
  if (unhealthy === 0) return '';
  const names = unhealthyInstances
    .slice(0, namesShownMax)
    .map(({ name, reason }) => (reason === null ? name : `${name} (${shorten(reason, textLengthMax)})`));
  const more = unhealthy > names.length ? ` and ${unhealthy - names.length} more` : '';
  const share = `${unhealthy} of ${countOf(instances, 'instance')}`;
  return `Unhealthy instances: ${visible(`${prefix}: ${share}: ${names.join(', ')}${more}`)}\n`;
}

function openLine(prefix: string, { id, held, unattended, failure, stage, summary }: OpenOverview): string {
  const state = failure
    ? `has failed on ${failure.name}`
    : held
      ? 'is held'
      : unattended
        ? 'is unattended'
        : 'is running';
  const progress = held || stage === null ? '' : ` in stage ${stage}${summary ? ` of ${summary.stageCount}` : ''}`;
  const message = summary?.message ? `: ${shorten(summary.message, textLengthMax)}` : '';
  return `Open rollout: ${visible(`${prefix}: ${id} ${state}${progress}${message}`)}\n`;
}

export function freezesText(freezes: readonly Freeze[]): string {
  const lineOf = (freeze: Freeze): string => {
    const { name, keys, except, fromMs, untilMs, message } = freeze;
    const covered = keys.join(', ') + (except.length > 0 ? `, except ${except.join(', ')},` : '');
    const from = isInForce(freeze, Date.now()) ? '' : `from ${new Date(fromMs ?? 0).toJSON()} `;
    const text = `${name} covers ${covered} ${from}until ${new Date(untilMs).toJSON()}`;
    return `${from === '' ? 'Freeze' : 'Planned freeze'}: ${visible(message ? `${text}: ${message}` : text)}\n`;
  };
  return limited('Freezes', freezes.map(lineOf), 'skerry freeze ls');
}
