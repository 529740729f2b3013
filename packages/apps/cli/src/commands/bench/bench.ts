import { existsSync } from 'node:fs';
import { Command } from 'commander';
import { CliError } from '@skerry/processes';
import { runChildCommand } from '../../shared/base/child-command.ts';
import { cloneRunner } from '../../shared/base/clone.ts';
import { visible } from '../../shared/output/format.ts';
import { onRun, type CliContext } from '../../shared/invocation/command.ts';

/** Equivalent to `npm run bench --`. All flags except `--help` are passed to the benchmark runner. */
export function benchCommand(context: CliContext, program: string = cloneRunner): Command {
  const command = new Command('bench')
    .argument('[flags...]', 'flags to pass to the benchmark runner')
    .allowUnknownOption()
    .addHelpText(
      'after',
      `
This command runs 'npm run bench --' and works only in a clone of the repository. To list the benchmark flags, run
skerry bench -- --help.

Examples:
  skerry bench --quick
  skerry bench --only skerry --workload set --in-flight 256
  skerry bench -- --help`,
    );
  return onRun<object>(context, command, async (_, words) => {
    const { terminal } = context;
    if (!existsSync(program)) {
      throw new CliError('the benchmarks are not included in this package. Run them in a clone of the repository');
    }
    return runChildCommand([process.execPath, program, 'bench', ...words], {
      env: terminal.env,
      stop: terminal.interrupted,
      onFailure: (problem) => terminal.err(`skerry: ${visible(problem)}\n`),
    });
  });
}
