import { assertPresent, utf8Decode, utf8Encode, type NodeId, type SeededRandom } from '@skerry/base';
import type { ClientRequest, Seen, WriteOperation } from '@skerry/replica';
import type { Plan } from '../plan.ts';
import type { World } from '../world.ts';
import type { Journal } from './journal.ts';
import type { CallEnd } from './write-call.ts';

/** The counters that the clients of all regions share. */
export interface Counts {
  /** The number of open calls. */
  open: number;
  nextValue: number;
  /** Once this is true, clients start no new calls. */
  stopped: boolean;
}

/** The workload that the clients of one region share. */
export interface Load {
  readonly world: World;
  readonly journal: Journal;
  readonly keys: readonly string[];
  /** The kinds of calls that the clients make. */
  readonly mix: Pick<Plan, 'operations' | 'types' | 'accounts'>;
  /** The creation time in a new client's ID. */
  readonly sessionStartMs: () => number;
  /** Two keys of one partition that are only ever written together. */
  readonly twins: readonly [string, string] | null;
  readonly onAnomaly: (invariant: string, message: string) => void;
  readonly counts: Counts;
}

/** The client interface that the individual workloads use to make their calls. */
export interface Caller {
  readonly name: string;
  readonly load: Load;
  readonly random: SeededRandom;
  /** Picks a node of the given region, which is the client's current region or a previous one with an open call. */
  readonly pickNode: (world: World) => NodeId;
  /** Returns a value that is unique within the run. */
  newValue(): string;
  drawTimeoutMs(): number | null;
  /**
   * Returns a read's timeout, and the session's positions that the node must have applied before it responds. A
   * single-region cluster needs no positions.
   */
  patience(key: string, timeoutMs: number | null): Pick<ClientRequest, 'after' | 'timeoutMs'>;
  /** Records that the client accepted a response from a node that had applied the positions in `seen`. */
  saw(seen: Seen): void;
  /** Records that a node accepted a quorum-less write of this session. */
  wrote(receipt: string, isMoot: () => boolean): void;
  /** Sends a write and retries it as needed, then calls `onEnd` with its outcome. */
  write(key: string, operation: WriteOperation, onEnd: (end: CallEnd) => void): void;
  /** Counts the start of a call that is not a write. {@link finish} counts its end. */
  begin(): void;
  finish(): void;
}

/** True for the keys that the simulated clients use. Other workloads must avoid them. */
export function isClientKey(key: string): boolean {
  return /^((k|account|twin|lease-v)\d+$|(multiRegister|counter|set|map|flag|document)-)/.test(key);
}

export function bytesOf(value: string | null): Uint8Array | null {
  return value === null ? null : utf8Encode(value);
}

export function textOf(value: Uint8Array | null): string | null {
  return value === null ? null : utf8Decode(value);
}

/** Decodes a value that a simulated client wrote, which is always valid UTF-8. */
export function wordOf(value: Uint8Array): string {
  return assertPresent(utf8Decode(value), 'text');
}
