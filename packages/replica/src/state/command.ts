import { ByteReader, ByteWriter, DecodeError, Slab, type ClientId } from '@skerry/base';
import { decodeDot, isRegisterOperation, type Dot } from '@skerry/crdt';
import { commandId } from './command-id.ts';
import { exchange, type ExchangeCommand } from './commands/exchange.ts';
import { expiry, type ExpireCommand } from './commands/expire.ts';
import { finalization, type FinalizeCommand } from './commands/finalize.ts';
import { history, purges, type HistoryCommand, type PurgeCommand } from './commands/history.ts';
import { leases, type LeaseCommand } from './commands/leases.ts';
import { lockRegions, type LockRegionCommand } from './commands/lock-regions.ts';
import { members, type MemberCommand } from './commands/members.ts';
import { placement, type PlacementCommand } from './commands/placement.ts';
import { programs, type ProgramCommand } from './commands/program.ts';
import { promotions, type PromoteCommand } from './commands/promote.ts';
import { regions, type RegionCommand } from './commands/regions.ts';
import { remoteRemovals, type RemoveRemoteCommand } from './commands/remove-remote.ts';
import { spanning, type CrossPartitionCommand } from './commands/cross-partition.ts';
import { splits, type SplitCommand } from './commands/split.ts';
import { transactions, type TxnCommand } from './commands/txn.ts';
import { writes, type WriteCommand } from './commands/writes.ts';
import { legacy, type LegacyCommand } from './legacy/commands.ts';
import type { ChangeType, Changes, WriteType, Writes } from './machine.ts';
import { planOf, readFields, writeFields, type Plan } from './record.ts';
import { skipTagged } from './tagged.ts';

export type { CommandId } from './command-id.ts';

/** Client writes, which are deduplicated by their ID and produce a result. */
export type ClientCommand =
  | WriteCommand
  | RemoveRemoteCommand
  | TxnCommand
  | ProgramCommand
  | LeaseCommand
  | LockRegionCommand
  | PurgeCommand;
/** All other commands that change the state. */
type ChangingCommand =
  | PromoteCommand
  | ExpireCommand
  | MemberCommand
  | RegionCommand
  | ExchangeCommand
  | LegacyCommand
  | PlacementCommand
  | CrossPartitionCommand
  | HistoryCommand
  | FinalizeCommand
  | SplitCommand;

/**
 * A command in the Raft log: the deterministic input of the state machine. `commands/` defines each one's encoding and
 * effect.
 */
export type Command = ClientCommand | ChangingCommand;

const types: Writes<ClientCommand> & Changes<ChangingCommand> = {
  ...writes,
  ...remoteRemovals,
  ...transactions,
  ...programs,
  ...leases,
  ...promotions,
  ...expiry,
  ...members,
  ...regions,
  ...exchange,
  ...legacy,
  ...placement,
  ...spanning,
  ...splits,
  ...purges,
  ...lockRegions,
  ...history,
  ...finalization,
};

/** The registry entry of one kind of command. */
interface CommandEntry {
  readonly kind: Command['kind'];
  readonly code: number;
  readonly plan: Plan;
  /** The compiler does not check that a command passed to it has this kind, so callers must. */
  readonly type: WriteType<ClientCommand> | ChangeType<ChangingCommand>;
  readonly hasId: boolean;
}

const byKind: Map<Command['kind'], CommandEntry> = new Map();
const byCode: (CommandEntry | undefined)[] = [];
for (const kind of Object.keys(types) as Command['kind'][]) {
  const type = types[kind] as CommandEntry['type'];
  const known = { kind, code: type.code, plan: planOf(type.fields), type, hasId: 'id' in type.fields };
  byKind.set(kind, known);
  byCode[type.code] = known;
}

/** The implementation of a command's kind. */
export function typeOf({ kind }: Command): CommandEntry['type'] {
  return (byKind.get(kind) as CommandEntry).type;
}

export function encodeCommand(writer: ByteWriter, command: Command): void {
  const { code, plan } = byKind.get(command.kind) as CommandEntry;
  writeFields(plan, writer.u8(code), command);
}

/** A flag in a command's code byte: tagged fields follow the command. This release defines none, and skips them all. */
const hasTaggedFields = 0x80;

export function codeOf(command: Uint8Array): number {
  return (command[0] ?? 0) & ~hasTaggedFields;
}

export function decodeCommand(reader: ByteReader): Command {
  const first = reader.u8();
  const { kind, plan, type } = entryByCode(first);
  const command = type.read?.(reader) ?? (readFields(plan, reader, { kind }) as Command);
  if (first >= hasTaggedFields) skipTagged(reader);
  return command;
}

function entryByCode(first: number): CommandEntry {
  const code = first & ~hasTaggedFields;
  const known = byCode[code];
  if (known === undefined) throw new DecodeError(`unknown command ${code}`);
  return known;
}

/** The kind and ID of an encoded command, without decoding the rest; null if it has no ID. */
export function commandHead(
  bytes: Uint8Array,
): { readonly kind: Command['kind']; readonly client: ClientId; readonly sequence: number } | null {
  const reader = new ByteReader(bytes);
  const { kind, hasId } = entryByCode(reader.u8());
  if (!hasId) return null;
  const { client, sequence } = commandId.read(reader);
  return { kind, client, sequence };
}

/**
 * The dot (write ID) of an encoded promotion, the command that commits a quorum-less write; null for any other command.
 * The rest is not decoded.
 */
export function promotedDot(bytes: Uint8Array): Dot | null {
  return codeOf(bytes) === promotions.promote.code ? decodeDot(atOperation(bytes)) : null;
}

/** True if an encoded promotion sets a register. */
export function promotesRegister(bytes: Uint8Array): boolean {
  return isRegisterOperation(atOperation(bytes));
}

function atOperation(promotion: Uint8Array): ByteReader {
  const reader = new ByteReader(promotion).skip(1);
  commandId.read(reader);
  return reader.skip(reader.varint());
}

/** Decodes a promotion. Throws a `DecodeError` for any other command. */
export function decodePromote(reader: ByteReader): PromoteCommand {
  const command = decodeCommand(reader);
  if (command.kind !== 'promote') throw new DecodeError('not a promotion');
  return command;
}

/** Shared memory for encoded commands, which are kept until they are applied. */
const slab = new Slab();

export function commandBytes(command: Command): Uint8Array {
  const writer = new ByteWriter(sizeHint(command), slab);
  encodeCommand(writer, command);
  return writer.finish();
}

/** The initial buffer size. It includes large values, so that the writer does not copy them as it grows. */
function sizeHint(command: Command): number {
  if (command.kind === 'set') return 192 + command.key.length + command.value.length;
  if (command.kind === 'program') {
    const [first] = command.steps;
    return 192 + (first?.kind === 'put' ? first.key.length + (first.value?.length ?? 0) : 0);
  }
  if (command.kind !== 'promote') return 192;
  const { body } = command.write.op;
  return 192 + (body.type === 'register' ? (body.value?.length ?? 0) : 0);
}
