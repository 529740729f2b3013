import { Option, type Command } from 'commander';
import { CliError } from '@skerry/processes';
import { parsePrefix, type PlanFlags } from '../plan/planning.ts';
import { keyFromArgument } from '../../../shared/output/key-text.ts';
import { collect, parseCount } from '../../../shared/invocation/command.ts';

/** The flags of `plan` and `apply`, before it is known whether they name a directory or a repository. */
export interface SourceFlags extends Omit<PlanFlags, 'prefix'> {
  readonly prefix?: string;
  readonly file?: string;
  readonly only?: readonly string[];
}

const manifestOnlyFlags = {
  file: '--file',
  only: '--only',
  offline: '--offline',
  parallel: '--parallel',
  allowOlder: '--allow-older',
  remove: '--remove',
} as const;

export function withManifest(command: Command): Command {
  return command
    .option('--file <manifest>', 'the manifest of the repository (default: skerry.yaml)')
    .option(
      '--only <pattern>',
      "select the targets whose prefix matches, such as 'staging/*/'; repeatable",
      (text: string, before: readonly string[] | undefined) => collect(keyFromArgument(text), before),
    );
}

export function withRepositoryApply(command: Command): Command {
  return command
    .option('--parallel <count>', 'change up to this many targets of one entry at a time (default: 8)', parseCount)
    .option(
      '--allow-older',
      'apply although a newer commit, another branch or another manifest was applied, or prune without a commit',
    )
    .addOption(
      new Option('--remove <prefix>', 'delete the recorded keys, schemas and record of a prefix that left the manifest')
        .argParser((text) => parsePrefix(text === '' || text.endsWith('/') ? text : `${text}/`))
        .conflicts(['forget', 'only']),
    )
    .option('--force', 'with --remove: delete the keys although instances are still registered');
}

/** Returns the flags if they name a single prefix, and null if they mean the manifest. It refuses a mixture. */
export function singlePrefix<Flags extends SourceFlags>(
  flags: Flags,
  directory: string | undefined,
): (Flags & PlanFlags) | null {
  const { prefix } = flags;
  if (prefix === undefined) {
    if (directory === undefined) return null;
    throw new CliError(
      'a directory needs --prefix, as in config/ --prefix shop/. For a repository with a manifest, leave out the directory, or use --file',
    );
  }
  for (const [name, flag] of Object.entries(manifestOnlyFlags))
    if (Reflect.get(flags, name) !== undefined)
      throw new CliError(`${flag} is for a repository with a manifest, and cannot be used with --prefix`);
  return { ...flags, prefix };
}

export function requireDirectory(directory: string | undefined, command: 'plan' | 'apply'): string {
  if (directory !== undefined) return directory;
  throw new CliError(
    `give the directory to ${command}, as in skerry ${command} config/ --prefix shop/. To select targets of a manifest, use --only`,
  );
}
