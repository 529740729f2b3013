import { ByteReader, ByteWriter, DecodeError, Slab, type ClientId } from '@skerry/base';
import { decodeDot, isRegisterOperation, type Dot } from '@skerry/crdt';
import { commandId } from './retries/command-id.ts';
import { antiEntropyCommands, type AntiEntropyCommand } from './regions/exchange-commands.ts';
import { finalizeCommands, type FinalizeCommand } from './upgrades/commands.ts';
import { globalCommands, type GlobalCommand } from './global/commands.ts';
import { historyCommands, purgeCommands, type HistoryCommand, type PurgeCommand } from './history/commands.ts';
import { leaseCommands, type LeaseCommand, exactDeleteCommands, type ExactDeleteCommand } from './leases/commands.ts';
import { lockRegionCommands, type LockRegionCommand } from './regions/lock-regions/commands.ts';
import { memberCommands, type MemberCommand } from './members/commands.ts';
import { placementCommands, type PlacementCommand } from './placement/commands.ts';
import { programCommands, type ProgramCommand } from './transactions/program/commands.ts';
import { promoteCommands, type PromoteCommand } from './offline/commands.ts';
import { crossRegionCommands, type RegionCommand } from './regions/commands.ts';
import { removeRemoteCommands, type RemoveRemoteCommand } from './regions/remove-remote.ts';
import { renewalCommands, type RenewalsCommand } from './leases/renewal-commands.ts';
import { crossPartitionCommands, type CrossPartitionCommand } from './transactions/cross-partition-commands.ts';
import { restoreCommands, type RestoreCommand } from './backups/commands.ts';
import { splitCommands, type SplitCommand } from './splits/commands.ts';
import { txnCommands, type TxnCommand } from './transactions/commands.ts';
import { writeCommands, type WriteCommand } from './values/commands.ts';
import { legacy, type LegacyCommand } from './legacy/commands.ts';
import type { ChangeDefinition, ChangeDefinitions, WriteDefinition, WriteDefinitions } from './machine.ts';
import { fieldListOf, readFields, writeFields, type Field, type FieldList } from './encoding/record.ts';
import { skipTagged } from './encoding/tagged.ts';
import { deadlineCommands, type DeadlineCommand } from './expiry/commands.ts';
import { expireCommands, type ExpireCommand } from './retention/collection.ts';

export type { CommandId } from './retries/command-id.ts';

/** Client writes, which are deduplicated by their ID and produce a result. */
export type ClientCommand =
  | WriteCommand
  | RemoveRemoteCommand
  | RestoreCommand
  | TxnCommand
  | ProgramCommand
  | LeaseCommand
  | RenewalsCommand
  | LockRegionCommand
  | PurgeCommand;
/** All other commands that change the state. */
type InternalCommand =
  | PromoteCommand
  | ExactDeleteCommand
  | ExpireCommand
  | DeadlineCommand
  | MemberCommand
  | RegionCommand
  | AntiEntropyCommand
  | LegacyCommand
  | PlacementCommand
  | CrossPartitionCommand
  | HistoryCommand
  | FinalizeCommand
  | GlobalCommand
  | SplitCommand;

/**
 * A command in the Raft log: the deterministic input of the state machine. Each feature's `commands.ts` defines each one's encoding and
 * effect.
 */
export type Command = ClientCommand | InternalCommand;

const types: WriteDefinitions<ClientCommand> & ChangeDefinitions<InternalCommand> = {
  ...writeCommands,
  ...removeRemoteCommands,
  ...restoreCommands,
  ...txnCommands,
  ...programCommands,
  ...leaseCommands,
  ...renewalCommands,
  ...promoteCommands,
  ...exactDeleteCommands,
  ...expireCommands,
  ...deadlineCommands,
  ...memberCommands,
  ...crossRegionCommands,
  ...antiEntropyCommands,
  ...legacy,
  ...placementCommands,
  ...crossPartitionCommands,
  ...splitCommands,
  ...purgeCommands,
  ...lockRegionCommands,
  ...historyCommands,
  ...finalizeCommands,
  ...globalCommands,
};

/** The registry entry of one kind of command. */
interface CommandEntry {
  readonly kind: Command['kind'];
  readonly code: number;
  readonly plan: FieldList;
  readonly added: Field<object> | undefined;
  /** The compiler does not check that a command passed to it has this kind, so callers must. */
  readonly type: WriteDefinition<ClientCommand> | ChangeDefinition<InternalCommand>;
  readonly hasId: boolean;
}

const byKind: Map<Command['kind'], CommandEntry> = new Map();
const byCode: (CommandEntry | undefined)[] = [];
for (const kind of Object.keys(types) as Command['kind'][]) {
  const type = types[kind] as CommandEntry['type'];
  const entry = {
    kind,
    code: type.code,
    plan: fieldListOf(type.fields),
    added: type.added as CommandEntry['added'],
    type,
    hasId: 'id' in type.fields,
  };
  byKind.set(kind, entry);
  byCode[type.code] = entry;
}

/** The implementation of a command's kind. */
export function commandTypeOf({ kind }: Command): CommandEntry['type'] {
  return (byKind.get(kind) as CommandEntry).type;
}

export function encodeCommand(writer: ByteWriter, command: Command): void {
  const { code, plan, added } = byKind.get(command.kind) as CommandEntry;
  const fields = added === undefined ? undefined : (command as { readonly added?: object }).added;
  writeFields(plan, writer.u8(fields === undefined ? code : code | taggedFieldsFlag), command);
  if (fields !== undefined) added?.write(writer, fields);
}

/** A flag in a command's code byte: tagged fields follow the command. A reader skips those that it does not know. */
const taggedFieldsFlag = 0x80;

export function codeOf(command: Uint8Array): number {
  return (command[0] ?? 0) & ~taggedFieldsFlag;
}

export function decodeCommand(reader: ByteReader): Command {
  const codeByte = reader.u8();
  const { kind, plan, type, added } = entryByCode(codeByte);
  const command = type.read?.(reader) ?? (readFields(plan, reader, { kind }) as Command);
  if (codeByte < taggedFieldsFlag) return command;
  if (added !== undefined) return { ...command, added: added.read(reader) } as Command;
  skipTagged(reader);
  return command;
}

function entryByCode(codeByte: number): CommandEntry {
  const code = codeByte & ~taggedFieldsFlag;
  const entry = byCode[code];
  if (entry === undefined) throw new DecodeError(`unknown command ${code}`);
  return entry;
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
  return codeOf(bytes) === promoteCommands.promote.code ? decodeDot(readerAtOperation(bytes)) : null;
}

/** True if an encoded command removes what has expired. */
export function isExpiry(bytes: Uint8Array): boolean {
  return codeOf(bytes) === expireCommands.expire.code || codeOf(bytes) === expireCommands.expireLagging.code;
}

/** True if an encoded command writes a message of a global call to the region log. */
export function isGlobalEntry(bytes: Uint8Array): boolean {
  return codeOf(bytes) === globalCommands.globalEntry.code;
}

export function isRenewalKind(kind: Command['kind'] | undefined): boolean {
  return kind === 'leaseKeepAlive' || kind === 'leaseRenewals';
}

type AnyRenewal = Extract<Command, { kind: 'leaseKeepAlive' | 'leaseRenewals' }>;

/** Decodes a command that renews leases; null for any other command. */
export function decodeRenewal(bytes: Uint8Array): AnyRenewal | null {
  const code = codeOf(bytes);
  if (code !== leaseCommands.leaseKeepAlive.code && code !== renewalCommands.leaseRenewals.code) return null;
  return decodeCommand(new ByteReader(bytes)) as AnyRenewal;
}

/** True if an encoded promotion sets a register. */
export function promotesRegister(bytes: Uint8Array): boolean {
  return isRegisterOperation(readerAtOperation(bytes));
}

function readerAtOperation(promotion: Uint8Array): ByteReader {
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
    const [codeByte] = command.steps;
    return 192 + (codeByte?.kind === 'put' ? codeByte.key.length + (codeByte.value?.length ?? 0) : 0);
  }
  if (command.kind !== 'promote') return 192;
  const { body } = command.write.op;
  return 192 + (body.type === 'register' ? (body.value?.length ?? 0) : 0);
}
