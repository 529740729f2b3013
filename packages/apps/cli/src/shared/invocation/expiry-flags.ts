import { timestampOf, localTimestampOf } from '@skerry/processes';
import { deadlineOfTimeText, expiryOfDurationText } from '@skerry/protocol';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { utcText } from '@skerry/delivery-records';
import type { ExpiryOptions } from '../cluster/call-options.ts';
import { inGroup } from './help.ts';

export interface ExpiryFlags {
  readonly expiresIn?: number | 'never';
  readonly expiresAt?: number;
  readonly allowExpired?: boolean;
}

/** `byDefault` describes the deadline that the key has after a command without these flags. */
export function withExpiry(command: Command, byDefault?: 'never' | 'unchanged'): Command {
  const suffix = byDefault === undefined ? '' : ` (default: ${byDefault})`;
  return inGroup(command, 'Expiry:', () =>
    withAllowExpired(
      command
        .option(
          '--expires-in <duration>',
          `let the key expire in every region after a duration such as 1h, or never${suffix}`,
          parseExpiresIn,
        )
        .addOption(
          new Option(
            '--expires-at <time>',
            'let the key expire at a timestamp, which is local time unless it has a zone',
          )
            .argParser(parseExpiresAt)
            .conflicts('expiresIn'),
        ),
    ),
  );
}

export function withAllowExpired(command: Command): Command {
  return command.option(
    '--allow-expired',
    'accept a deadline in the past, which removes the value immediately (not for a global write)',
  );
}

export function expiryOptions({ expiresIn, expiresAt }: ExpiryFlags): ExpiryOptions {
  if (expiresAt !== undefined) return { expiresAtMs: expiresAt };
  return expiresIn === undefined ? {} : { expiresInMs: expiresIn === 'never' ? null : expiresIn };
}

export function parseExpiresIn(text: string): number | 'never' {
  const expiry = expiryOfDurationText(text.trim());
  if (expiry !== null) return expiry.kind === 'never' ? 'never' : expiry.ms;
  throw new InvalidArgumentError(
    'It must be never, or a duration with a unit from 1ms to 100 years, such as 90s, 1h30m or 7d. For a point in time, use --expires-at.',
  );
}

function parseExpiresAt(text: string): number {
  const ms = deadlineOfTimeText(text.trim(), (timestamp) => timestampOf(timestamp)?.getTime() ?? Number.NaN);
  if (ms !== null) return ms;
  throw new InvalidArgumentError(
    'It must be a timestamp from 1973 to 9999, such as 2027-12-24T09:00Z, or milliseconds (not seconds) since the Unix epoch.',
  );
}

/**
 * Collects a notice for each timestamp without a zone that the command is given. Skerry prints UTC, so a time that is copied without its
 * `Z` means another moment. It covers every option whose value is named `<time>` or `<point>`. The list fills during parsing.
 */
export function localTimeNotices(command: Command): string[] {
  const notices: string[] = [];
  for (const option of command.options.filter(({ flags }) => /<(?:time|point)>/.test(flags)))
    command.on(`option:${option.name()}`, (given: string) => {
      const text = given.trim();
      const time = localTimestampOf(text);
      if (time !== null)
        notices.push(`${text} has no time zone, so it is this machine's local time: ${utcText(time.getTime())}\n`);
    });
  return notices;
}
