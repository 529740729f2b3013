import type { RegionCount } from '@skerry/client';
import { bypassProblem } from '@skerry/protocol';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { CliError } from '@skerry/processes';
import type { ReadOptions, Regions, WriteOptions } from '../cluster/call-options.ts';
import { keyCallOptions, parseCount, withWaitRegions, type DeadlineFlags, type Invocation } from './command.ts';
import { expiryOptions, type ExpiryFlags } from './expiry-flags.ts';
import { inGroup, sharedGroups } from './help.ts';
import type { ConnectionFlags } from './settings.ts';

export type CallFlags<R extends Regions = RegionCount> = ConnectionFlags & DeadlineFlags<R>;

/** `--local` and `--no-consistent` are synonyms. */
export interface LocalFlags {
  readonly local?: boolean;
  readonly consistent?: boolean;
}

export interface MessageFlags {
  readonly message?: string;
}

export interface SchemaFlags {
  readonly skipSchema?: boolean;
}

export interface BypassFlags {
  readonly bypass?: string;
}

export type ReadFlags<R extends Regions = RegionCount> = CallFlags<R> & LocalFlags & { readonly views?: number };
export type WriteFlags<R extends Regions = RegionCount> = CallFlags<R> &
  LocalFlags &
  MessageFlags &
  SchemaFlags &
  ExpiryFlags &
  BypassFlags & { readonly copies?: number };

export function withMessage(command: Command): Command {
  return command.option('-m, --message <text>', 'record this note with the change in the history');
}

export function messageOption({ message }: MessageFlags): MessageFlags {
  return message === undefined ? {} : { message };
}

export function withSkipSchema(command: Command): Command {
  return command.option('--skip-schema', 'write even if a value violates a schema; needs "operate", and is audited');
}

export function schemaOption({ skipSchema }: SchemaFlags): SchemaFlags {
  return skipSchema === true ? { skipSchema } : {};
}

export function withBypass(command: Command): Command {
  return command.option(
    '--bypass <reason>',
    'write despite protections and freezes; needs the action "bypass", and the reason is audited',
    parseBypass,
  );
}

function parseBypass(reason: string): string {
  // Commander takes the next word as the value, even if it is a flag, as in `--bypass --yes`.
  const problem = /^-(?:-[a-z]|[a-z]$)/.test(reason) ? 'a reason must follow --bypass' : bypassProblem(reason);
  if (problem !== null) throw new InvalidArgumentError(`${problem[0]?.toUpperCase()}${problem.slice(1)}.`);
  return reason;
}

export function bypassOption({ bypass }: BypassFlags): BypassFlags {
  return bypass === undefined ? {} : { bypass };
}

export function withLocal(command: Command, description: string): Command {
  return inGroup(command, sharedGroups.consistency, () =>
    withWaitRegions(command)
      .option('--local', `${description} (consistent=false)`)
      .addOption(new Option('--no-consistent', 'alias for --local').hideHelp()),
  );
}

export function isLocal({
  local,
  consistent,
  waitRegions,
}: LocalFlags & Pick<DeadlineFlags<Regions>, 'waitRegions'>): boolean {
  const isGiven = local === true || consistent === false;
  if (isGiven && waitRegions !== undefined)
    throw new CliError(
      '--wait-regions cannot be combined with --local; for a write, use skerry receipt wait --wait-regions',
    );
  return isGiven;
}

export function withReadFlags(command: Command): Command {
  withLocal(command, 'read from a single node, without a quorum; the result may be stale');
  return inGroup(command, sharedGroups.consistency, () =>
    command.option('--views <count>', 'with --local: merge the local views of this many nodes', parseCount),
  );
}

export function readOptions<R extends Regions = RegionCount>(
  flags: ReadFlags<R>,
  { terminal }: Invocation,
): ReadOptions<NoInfer<R>> {
  requireLocal(flags.views !== undefined, '--views', flags);
  return {
    ...keyCallOptions(flags, terminal),
    consistent: !isLocal(flags),
    ...(flags.views === undefined ? {} : { r: flags.views }),
  };
}

export function withWriteFlags(command: Command): Command {
  withLocal(
    withBypass(command),
    'write without a quorum: durable on one node now, committed once a quorum is available',
  );
  return inGroup(command, sharedGroups.consistency, () =>
    command.option('--copies <count>', 'with --local: wait until the write is durable on this many nodes', parseCount),
  );
}

export function writeOptions<R extends Regions = RegionCount>(
  flags: WriteFlags<R>,
  { terminal }: Invocation,
): WriteOptions<NoInfer<R>> {
  requireLocal(flags.copies !== undefined, '--copies', flags);
  return {
    ...keyCallOptions(flags, terminal),
    consistent: !isLocal(flags),
    ...(flags.copies === undefined ? {} : { w: flags.copies }),
    ...messageOption(flags),
    ...schemaOption(flags),
    ...expiryOptions(flags),
    ...bypassOption(flags),
  };
}

function requireLocal(given: boolean, flag: string, flags: LocalFlags): void {
  if (given && !isLocal(flags)) throw new CliError(`${flag} requires --local; a consistent call always uses a quorum`);
}

/**
 * No node accepts a value this large, whatever its settings. The limit keeps a wrong file from filling memory before a
 * node can reject it.
 */
const inputBytesMax = 256 * 1_024 * 1_024;

/** Returns an argument's bytes, or standard input for `-`. */
export async function bytesOf(argument: string, { terminal }: Pick<Invocation, 'terminal'>): Promise<Uint8Array> {
  if (argument !== '-') return Buffer.from(argument);
  const bytes = await readAtMost(terminal.input(), inputBytesMax);
  if (bytes === null)
    throw new CliError(`standard input exceeds ${inputBytesMax} bytes, which is too large for a value`);
  return bytes;
}

/** Reads all of `input`. Returns null, without reading the rest, if it exceeds `bytesMax`. */
export async function readAtMost(input: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Uint8Array | null> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of input) {
    bytes += chunk.length;
    if (bytes > bytesMax) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
