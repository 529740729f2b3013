import { readFileSync } from 'node:fs';
import { readProblem } from '@skerry/base';
import { getLastLog } from '@skerry/recipes';
import { Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { formatJson, jsonValue } from '../../shared/output/format.ts';
import { onInvocation, withConnection, type CliContext } from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

export function logCommand(context: CliContext): Command {
  const log = new Command('log');
  const last = withConnection(new Command('last'))
    .description('print the log records that no earlier call has printed for this server')
    .argument('<server>', 'name that identifies the log; the cluster stores a read position for each name')
    .argument('<file>', 'log file, or - for standard input; an incomplete last line is left for the next call')
    .addHelpText(
      'after',
      `
Each record is printed by only one call, even if calls run concurrently. The command waits for a quorum, and with
several regions for a majority of them. With -o json, a record that is not UTF-8 is printed as {"valueBase64": …}.

Example:
  skerry log last this-machine /var/log/dpkg.log`,
    );
  log.addCommand(
    onInvocation<ConnectionFlags>(context, last, async ({ db, terminal, output }, _flags, [server = '', file = '']) => {
      // Latin-1 maps each byte to one character, so a log in any encoding passes through unchanged.
      const text = Buffer.from(file === '-' ? await terminal.readInput() : readLog(file)).toString('latin1');
      const fresh = await getLastLog(db, server, text, { signal: terminal.interrupted });
      const bytes = Buffer.from(fresh, 'latin1');
      if (output === 'json')
        terminal.out(formatJson({ server, records: fresh.split('\n').slice(0, -1).map(recordOf) }));
      else terminal.out(bytes);
      return exitCode.valid;
    }),
  );
  return log;
}

/** Converts a record from its Latin-1 form. A record that is not UTF-8 becomes `{"valueBase64": …}`, as values do. */
function recordOf(record: string): unknown {
  const json = jsonValue(Buffer.from(record, 'latin1'));
  return 'value' in json ? json.value : json;
}

function readLog(file: string): Uint8Array {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new CliError(`cannot read ${file}: ${readProblem(error)}`);
  }
}
