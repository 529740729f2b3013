import type { RegionId } from '@skerry/base';
import type { Entry } from '@skerry/raft';
import { programAccesses } from '@skerry/api';
import { decodeBatch } from '../../state/batch.ts';
import type { Command } from '../../state/command.ts';
import { decodeRegionEntry } from '../../state/regions/region-entry.ts';
import type { StateMachine } from '../../state/state-machine.ts';
import { attemptKey, partOf } from '../../state/transactions/cross-partition-txn.ts';
import type { Halted } from '../../node/out-of-service.ts';

/* Names the writes of an entry that cannot be applied. No value may appear in the result. */

const keysMax = 32;
const framesMax = 3;

/** The keys of a command, or of an entry of another region's log. */
export interface Suspect {
  readonly origin: RegionId;
  readonly keys: readonly string[];
}

/** The write that was being applied when `failed` threw, or null if the exception came between two commands. */
export function failedWriteOf(failed: StateMachine): Suspect | null {
  const { executing: command, values, regions } = failed;
  const remote = regions.arrivals.applying;
  if (remote !== null) return { origin: remote.region, keys: remote.entry.effects.map(({ key }) => key) };
  if (command === null || command.kind === 'remote') return null;
  const [{ origin, keys }] = suspectsOf(command, failed) as [Suspect];
  // A page of anti-entropy has many unrelated keys, and a command of the leader's housekeeping names none.
  const isByKey = command.kind === 'joinValues' || command.kind === 'mergeValues' || keys.length === 0;
  return { origin, keys: isByKey && values.lastKeyRead !== null ? [values.lastKeyRead] : keys };
}

/** `state` is the one before the entry. Without `failedWrite`, all writes of the entry are named. */
export function haltedBefore(
  entry: Entry,
  state: StateMachine,
  { failedWrite, cause }: { readonly failedWrite: Suspect | null; readonly cause: string },
): Halted {
  const commands = entry.kind === 'normal' ? unlessMalformed(() => decodeBatch(entry.data).commands) : [];
  const all = failedWrite === null ? commands.flatMap((command) => suspectsOf(command, state)) : [failedWrite];
  const writes = all.some(({ keys }) => keys.length > 0) ? all.filter(({ keys }) => keys.length > 0) : all;
  const keys = [...new Set(writes.flatMap((write) => write.keys))];
  const origins = [...new Set(writes.map(({ origin }) => origin))];
  return { kind: 'halted', index: entry.index, origins, keys: keys.slice(0, keysMax), keyCount: keys.length, cause };
}

/** The exception's type and innermost stack frames. Its message is left out, because it may quote a value. */
export function causeOf(error: unknown): string {
  if (!(error instanceof Error)) return 'applying it threw an exception';
  const { name, message, stack = '' } = error;
  const start = stack.indexOf(message);
  const lines = start < 0 ? [] : stack.slice(start + message.length).split('\n');
  const frames = lines.filter((line) => line.startsWith('    at ')).slice(0, framesMax);
  const places = frames.map((frame) => ` ${frame.trim().replace(/[^\s(]*[/\\]/, '')}`).join(',');
  return `applying it threw ${/^\w{1,64}$/.test(name) ? name : 'an exception'}${places}`;
}

function suspectsOf(command: Command, state: StateMachine): Suspect[] {
  switch (command.kind) {
    case 'remote':
      return command.entries.map((bytes) => ({
        origin: command.region,
        keys: unlessMalformed(() => decodeRegionEntry(bytes).effects).map(({ key }) => key),
      }));
    case 'joinValues':
    case 'mergeValues':
      return [{ origin: command.region, keys: command.values.map(({ key }) => key) }];
    default:
      return [{ origin: state.regions.own, keys: keysOf(command, state) }];
  }
}

function keysOf(command: Command, { partition, crossPartition }: StateMachine): string[] {
  switch (command.kind) {
    case 'promote':
    case 'exactDelete':
      return [command.write.key];
    case 'globalEntry':
      return command.entry.effects.map(({ key }) => key);
    case 'program':
      return programAccesses(command.steps).map(({ interval }) => interval.key);
    case 'txn':
      return keysOfTxn(command);
    case 'txnPrepare':
    case 'txnDecide':
      return keysOfTxn(partOf(command.txn, partition));
    case 'txnEnd':
    case 'txnEndWhole':
      return [...(crossPartition.prepared.get(attemptKey(command.name))?.touch.writes ?? [])];
    default:
      return 'key' in command ? [command.key] : [];
  }
}

type Steps = Readonly<Record<'compares' | 'then' | 'otherwise', readonly { readonly key: string }[]>>;

function keysOfTxn({ compares, then, otherwise }: Steps): string[] {
  return [...then, ...otherwise, ...compares].map(({ key }) => key);
}

/** Decoding may be the very step that fails. */
function unlessMalformed<T>(decode: () => readonly T[]): readonly T[] {
  try {
    return decode();
  } catch {
    return [];
  }
}
