import { existsSync } from 'node:fs';
import { nearest } from '@skerry/base';
import type { SkerryError } from '@skerry/client';
import { Command, CommanderError } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { commandNamed, splitSettings } from './startup/command-named.ts';
import { inputEncodingProblem } from './startup/input-encoding.ts';
import { shownArguments, shownOption, withoutSecretArguments } from './shared/invocation/secret-arguments.ts';
import { expandShortcut } from './startup/shortcuts.ts';
import { suggestionLine, setMistake, wrongTypeHint } from './commands/kv/suggestions.ts';
import { cloneRunner } from './shared/base/clone.ts';
import { isTypedError } from './shared/base/typed-error.ts';
import { hasTerminal, watchCtrlC } from './shared/base/ctrl-c.ts';
import { processTerminal, type Terminal } from './shared/base/terminal.ts';
import { visible } from './shared/output/format.ts';
import type { CliContext } from './shared/invocation/command.ts';
import { layOutHelp } from './shared/invocation/help.ts';
import { cliTypes } from './commands/types/registry.ts';
import { WaitMonitor } from './shared/waiting/wait-monitor.ts';

interface CommandEntry {
  readonly about: string;
  /** The help lists the command only if this file exists. The command can be run either way. */
  readonly needsFile?: string;
  readonly load: () => Promise<(context: CliContext) => Command>;
}

/**
 * The commands by name, under their headings in the help. Each command is loaded on demand, because loading the
 * server's modules takes longer than reading a key.
 */
const commandGroups: Readonly<Record<string, Readonly<Record<string, CommandEntry>>>> = {
  'Deliver configuration:': {
    plan: {
      about: 'compare a repository or a directory with the store, and show what apply would change',
      load: async () => (await import('./delivery/commands/plan/plan.ts')).planCommand,
    },
    apply: {
      about: 'write the changes of a repository or a directory to the store, directly or in stages',
      load: async () => (await import('./delivery/commands/apply/apply.ts')).applyCommand,
    },
    rollout: {
      about: 'show, resume, promote, abort and undo staged rollouts',
      load: async () => (await import('./delivery/commands/rollout/rollout.ts')).rolloutCommand,
    },
    protect: {
      about: 'protect keys, so that they change only through a rollout or by global calls',
      load: async () => (await import('./delivery/commands/protect/protect.ts')).protectCommand,
    },
    freeze: {
      about: 'stop all changes of some keys for a time',
      load: async () => (await import('./delivery/commands/freeze/freeze.ts')).freezeCommand,
    },
    agent: {
      about: 'keep a prefix as files, reload or run an application, and take part in staged rollouts',
      load: async () => (await import('./delivery/commands/agent/agent.ts')).agentCommand,
    },
    schema: {
      about: 'manage the schemas that values must satisfy, and check stored values',
      load: async () => (await import('./delivery/commands/schema/schema.ts')).schemaCommand,
    },
  },
  'Read and write keys:': {
    kv: {
      about: 'read and write keys',
      load: async () => (await import('./commands/kv/kv.ts')).kvCommand,
    },
    changes: {
      about: 'list or follow the changes and rollouts under a prefix, with their authors',
      load: async () => (await import('./delivery/commands/changes/changes.ts')).changesCommand,
    },
    history: {
      about: 'enable, disable and inspect the recording of history; for a key, see kv history',
      load: async () => (await import('./commands/history/history.ts')).historyCommand,
    },
    conflicts: {
      about: 'inspect and restore writes that were discarded in conflicts',
      load: async () => (await import('./commands/conflicts/conflicts.ts')).conflictsCommand,
    },
    receipt: {
      about: 'check the state of a quorum-less write (kv set --local)',
      load: async () => (await import('./commands/receipt/receipt.ts')).receiptCommand,
    },
    resolve: {
      about: 'wait for the outcome of an undecided write and print it',
      load: async () => (await import('./commands/receipt/receipt.ts')).resolveCommand,
    },
  },
  'Use data types and locks:': {
    ...Object.fromEntries(
      cliTypes.map(({ command, about, load }) => [command, { about, load: () => commandOf(load) }]),
    ),
    lock: {
      about: 'run a command while holding a lock, which has one holder across all regions',
      load: async () => (await import('./commands/lock/lock.ts')).lockCommand,
    },
    log: {
      about: 'print new records of a log file, each record only once',
      load: async () => (await import('./commands/log/log.ts')).logCommand,
    },
  },
  'Run a cluster:': {
    dev: {
      about: 'run a local development cluster, one process per node, until interrupted',
      load: async () => (await import('./commands/dev/dev.ts')).devCommand,
    },
    cluster: {
      about: 'create the certificates, settings and systemd units of a secured cluster, and extend them',
      load: async () => (await import('./commands/cluster/cluster.ts')).clusterCommand,
    },
    server: {
      about: 'run a node until it receives SIGTERM',
      load: async () => (await import('./commands/server/server.ts')).serverCommand,
    },
  },
  'Operate a cluster:': {
    status: {
      about: 'show the status of each node in the region; exit code 2 if a partition has no quorum',
      load: async () => (await import('./commands/status/status.ts')).statusCommand,
    },
    member: {
      about: 'list, add, remove and replace the nodes of a region',
      load: async () => (await import('./commands/member/member.ts')).memberCommand,
    },
    partitions: {
      about: 'list and split the partitions of a region',
      load: async () => (await import('./commands/partitions/partitions.ts')).partitionsCommand,
    },
    region: {
      about: 'list, add, evict and remove regions, and show replication lag',
      load: async () => (await import('./commands/region/region.ts')).regionCommand,
    },
    'lock-region': {
      about: 'choose the region in which the etcd and Consul APIs grant the locks under a prefix',
      load: async () => (await import('./commands/lock-region/lock-region.ts')).lockRegionCommand,
    },
    backup: {
      about: 'save, verify and restore backups of a region',
      load: async () => (await import('./commands/backup/backup.ts')).backupCommand,
    },
    upgrade: {
      about: 'show the cluster version and the release of every node, and finalize an upgrade',
      load: async () => (await import('./commands/upgrade/upgrade.ts')).upgradeCommand,
    },
  },
  'Control access:': {
    login: {
      about: "sign in with the cluster's identity provider",
      load: async () => (await import('./commands/login/login.ts')).loginCommand,
    },
    logout: {
      about: 'delete the stored login, and revoke its refresh token',
      load: async () => (await import('./commands/login/login.ts')).logoutCommand,
    },
    access: {
      about: 'manage roles, access tokens, and the issuers and identity rules of JWTs',
      load: async () => (await import('./commands/access/access.ts')).accessCommand,
    },
    certs: {
      about: 'create, renew and inspect TLS certificates',
      load: async () => (await import('./commands/certs/certs.ts')).certsCommand,
    },
  },
  'Test a cluster:': {
    chaos: {
      about: 'inject faults into a running dev cluster',
      load: async () => (await import('./commands/chaos/chaos.ts')).chaosCommand,
    },
    check: {
      about: 'check linearizability and convergence',
      load: async () => (await import('./commands/check/check.ts')).checkCommand,
    },
    bench: {
      about: 'benchmark Skerry against etcd, NATS KV and Redis on this machine',
      needsFile: cloneRunner,
      load: async () => (await import('./commands/bench/bench.ts')).benchCommand,
    },
  },
};

async function commandOf(load: (typeof cliTypes)[number]['load']): ReturnType<CommandEntry['load']> {
  const type = await load();
  return (context) => type.command(context);
}

/**
 * Builds the commander program. If `only` is set, loads only that command, and adds the others by name and description.
 * `args` are the typed arguments, which are used to suggest corrections.
 */
export async function buildProgram(context: CliContext, only?: string, args: readonly string[] = []): Promise<Command> {
  const program = new Command('skerry')
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .description('Skerry: a multi-region key-value and configuration store')
    .version('0.9.0', '-V, --version')
    .addHelpText(
      'after',
      `
Shortcuts: get, set, swap, del, rm, ls and watch work without "kv", as in skerry get KEY.

Exit codes: 0 success; 1 usage error or failure; 2 not found, mismatch or refused; 3 timeout; 4 incomplete import,
export, restore or apply.

Flags override environment variables, which override the --config file.`,
    );
  for (const [heading, entries] of Object.entries(commandGroups)) {
    for (const [name, { about, needsFile, load }] of Object.entries(entries)) {
      const command = only === undefined || only === name ? (await load())(context) : new Command(name);
      const hidden = needsFile !== undefined && !existsSync(needsFile);
      program.addCommand(command.description(about).helpGroup(heading), { hidden });
    }
  }
  program.commandsGroup('Get help:').helpCommand(true);
  for (const command of allCommands(program)) {
    layOutHelp(command);
    command.exitOverride().showHelpAfterError('(add --help for usage)');
    command.configureOutput({
      writeOut: (text) => {
        context.terminal.out(text);
      },
      writeErr: (text) => {
        context.terminal.err(text);
      },
      outputError: (error, write) => {
        const text = withoutSecretArguments(withoutOptionValue(command, error), args);
        write(text + (suggestionLine(command, shownArguments(args), text) || dashHint(command, text)));
      },
    });
  }
  return program;
}

/** Commander quotes an unknown option together with its value, and then finds no similar option either. */
function withoutOptionValue({ options }: Command, error: string): string {
  const [, word] = /^error: unknown option '(.*)'/s.exec(error) ?? [];
  if (word === undefined || shownOption(word) === word) return error;
  const shown = shownOption(word);
  const meant = nearest(
    shown.replace(/=?…$/, ''),
    options.flatMap(({ long }) => long ?? []),
  );
  return `error: unknown option '${shown}'\n${meant === null ? '' : `(Did you mean ${meant}?)\n`}`;
}

/** Suggests `--` when an unknown option may have been meant as a value or a key. */
function dashHint({ registeredArguments }: Command, error: string): string {
  const [, option] = /unknown option '(.*)'/s.exec(error) ?? [];
  if (option === undefined) return '';
  const names = registeredArguments.map((argument) => argument.name());
  const takesValue = names.some((name) => /^(values?|element|edits)$/.test(name));
  const isLikely = takesValue || (names.includes('key') && !option.startsWith('--'));
  return isLikely ? `Put -- before a ${takesValue ? 'value' : 'key'} that begins with a dash: … -- ${option}\n` : '';
}

function allCommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap((child) => allCommands(child))];
}

/** These commands run until they are stopped, and report outages in their own logs. */
const services: ReadonlySet<string> = new Set(['agent', 'dev', 'server']);

/** Runs one command line, without the program's name, and resolves to the exit code. Never throws. */
export async function runCli(
  args: readonly string[],
  terminal: Terminal,
  connect: CliContext['connect'] = connectToNodes,
): Promise<number> {
  const waits = new WaitMonitor(terminal);
  const context: CliContext = {
    terminal,
    warn: (message) => terminal.err(`Warning: ${visible(message)}\n`),
    connect: waits.observing((endpoints, signal, options) =>
      connect(endpoints, signal, { onWarning: context.warn, ...context.credentials, ...options }),
    ),
    endWaitNotices: () => waits.stop(),
    credentials: {},
    exit: exitCode.valid,
  };
  let ran: Command | null = null;
  try {
    const { settings, rest } = splitSettings(args);
    const words = expandShortcut(rest);
    const mistake = words[0] === 'kv' ? setMistake(shownArguments(rest)) : null;
    if (mistake !== null) throw new CliError(mistake);
    const program = await buildProgram(context, commandNamed(words), args);
    program.hook('preAction', (_, command) => {
      ran = command;
      if (!services.has(commandNamed(words))) waits.start();
    });
    await program.parseAsync(insertFlagsAfterCommand(program, words, settings), { from: 'user' });
    return context.exit;
  } catch (error) {
    const code = await report(error, terminal, args);
    if (ran !== null && isTypedError(error) && error.code === 'WRONG_TYPE')
      terminal.err(wrongTypeHint(ran, error.details.type));
    return code;
  } finally {
    waits.stop();
  }
}

/**
 * Inserts the common flags (`settings`) after the last subcommand name, because each subcommand declares them itself.
 */
function insertFlagsAfterCommand(program: Command, words: readonly string[], settings: readonly string[]): string[] {
  let at = 0;
  for (let command: Command | undefined = program; ; at++) {
    command = command.commands.find((one) => [one.name(), ...one.aliases()].includes(words[at] ?? ''));
    if (command === undefined) return [...words.slice(0, at), ...settings, ...words.slice(at)];
  }
}

const connectToNodes: CliContext['connect'] = async (endpoints, signal, options) => {
  const { connectClient } = await import('./commands/dev/connect.ts');
  return connectClient(endpoints, signal, options);
};

async function report(error: unknown, terminal: Terminal, args: readonly string[]): Promise<ExitCode> {
  const shown = (message: string): string => withoutSecretArguments(message, args);
  // Commander has already printed the message. `--help` and `--version` are not failures.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCode.valid : exitCode.failure;
  if (error instanceof CliError) {
    // Keep the message's newlines, but escape other control characters, which may come from a file or an argument.
    terminal.err(`skerry: ${shown(error.message).split('\n').map(visible).join('\n')}\n`);
    return error.code;
  }
  if (isTypedError(error)) return reportTypedError(error, terminal, shown);
  if (terminal.interrupted.aborted) return exitCode.failure;
  const text = error instanceof Error ? (terminal.env['SKERRY_DEBUG'] ? error.stack : error.message) : String(error);
  terminal.err(`skerry: ${visible(shown(text ?? ''))}\n`);
  return exitCode.failure;
}

/** Prints a `SkerryError` and returns its exit code. Errors that map to HTTP 404, 409 or 412 count as refusals. */
async function reportTypedError(
  error: SkerryError,
  terminal: Terminal,
  shown: (message: string) => string,
): Promise<ExitCode> {
  const { errorEntry } = await import('@skerry/protocol');
  const { isAdmitRefusal } = await import('@skerry/delivery-records');
  // The detail of a refusal by a schema or a rule is a whole sentence.
  const isViolation = isAdmitRefusal(error.code);
  terminal.err(`${visible(shown(isViolation ? `${error.code}: ${error.detail}` : `skerry: ${error.message}`))}\n`);
  if (error.ticket !== null)
    terminal.err(`The write may have been applied. To get the outcome, run: skerry resolve ${error.ticket}\n`);
  // A call that knows that it lacks a majority only skips the wait for its timeout.
  if (error.code === 'TIMEOUT' || error.code === 'NO_MAJORITY') return exitCode.timeout;
  if (!error.definite) return exitCode.failure;
  if (isViolation) return exitCode.refused;
  const { httpStatus } = errorEntry(error.code);
  return httpStatus === 404 || httpStatus === 409 || httpStatus === 412 ? exitCode.refused : exitCode.failure;
}

/** A node uses exit codes from this value up. They force an exit, because a stalled disk can keep handles open. */
const nodeExitCodeMin = 64;

/** The program's entry point. Runs the command line of this process. */
export async function main(): Promise<void> {
  const args = process.argv.slice(2);
  const problem = inputEncodingProblem(args, process.env);
  if (problem !== null) {
    process.stderr.write(`skerry: ${problem}\n`);
    process.exitCode = args[0] === 'server' ? (await import('@skerry/server')).exitCodes.config : exitCode.failure;
    return;
  }
  const terminal = processTerminal();
  const ctrlC = watchCtrlC();
  const code = await runCli(args, terminal);
  await terminal.close();
  // The command of `skerry lock` may exit with 0 when it is stopped. Other commands have always given an exit code to a
  // program that sends them SIGINT, so they keep it unless a terminal can have sent the signal.
  if (commandNamed(args) === 'lock' || (code !== exitCode.valid && hasTerminal())) ctrlC.passOnAtExit();
  process.exitCode = code;
  if (code >= nodeExitCodeMin) process.exit();
}
