import { utcText } from '@skerry/delivery-records';
import { localTimestampOf } from '@skerry/processes';
import type { Command } from 'commander';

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
