import { StateMachine, type StorageSource } from '@skerry/replica';
import type { Machine } from './machine.ts';

// Only `internal.ts` exports this module. The published bundles start from `index.ts`, so they do not contain it.

interface Trigger {
  /** The nodes that have the bug, by their own names or their regions' names. The default is all nodes. */
  readonly on?: readonly string[];
  readonly key: string;
  /** Called each time that the bug strikes, which includes replays of the log. */
  readonly onStrike?: (strike: Strike) => void;
}

/** Throws in the middle of applying a write, after the key's record, digest, history and lease have changed. */
export interface ThrowingBug extends Trigger {
  readonly kind: 'throw';
  /** If set, only a register whose value contains this text triggers the bug. Otherwise every write of the key does. */
  readonly value?: string;
  /** If true, only writes from other regions trigger the bug, whether they arrive in a log or by anti-entropy. */
  readonly isRemoteOnly?: boolean;
  /** The exception's message. */
  readonly message?: string;
}

/** Stores `stored` in place of the text `value` in a register. The write's dot and timestamp stay as they are. */
export interface WrongBytesBug extends Trigger {
  readonly kind: 'wrongBytes';
  readonly value: string;
  readonly stored: string;
}

export type Bug = ThrowingBug | WrongBytesBug;

export interface Strike {
  readonly machine: Machine;
  readonly partition: number;
  /** The index of the log entry that is being applied. */
  readonly index: number;
  /** The region that made the write. It is null for anti-entropy, and for wrong bytes. */
  readonly origin: string | null;
}

export interface PlantedBug {
  /** Installs a corrected build on a node, a region or all nodes. A running process keeps the bug until it restarts. */
  correct(nodeOrRegion?: string): void;
}

export class PlantedError extends Error {
  override readonly name = 'PlantedError';
}

interface Hosts {
  readonly regions: readonly { readonly machines: ReadonlyMap<string, Machine> }[];
}

/** The bugs of one running process. */
interface Build {
  readonly machine: Machine;
  readonly bugs: Set<Bug>;
}

type KeyRecord = NonNullable<ReturnType<StateMachine['read']>>;

/** The bugs with which each machine's next process starts. */
const installed = new WeakMap<Machine, Set<Bug>>();
/** The running builds, by the storage that their replica reads, because a state machine does not know its node. */
const running = new WeakMap<StorageSource, Build>();
const patched = new WeakSet<StateMachine>();
let isApplyPatched = false;

/** Plants a bug in the running and all later processes of the chosen nodes. */
export function plantBug({ regions }: Hosts, bug: Bug): PlantedBug {
  const all = regions.flatMap(({ machines }) => [...machines.values()]);
  const named = (name: string): Machine[] => {
    const found = all.filter((machine) => machine.name === name || machine.region === name);
    if (found.length === 0) throw new Error(`the cluster has no node or region ${JSON.stringify(name)}`);
    return found;
  };
  patchApply();
  for (const machine of bug.on?.flatMap(named) ?? all) install(machine, bug);
  return {
    correct: (name) => {
      for (const machine of name === undefined ? all : named(name)) installed.get(machine)?.delete(bug);
    },
  };
}

function install(machine: Machine, bug: Bug): void {
  const bugs = installed.get(machine) ?? new Set<Bug>();
  if (!installed.has(machine)) {
    installed.set(machine, bugs);
    const { newCore } = machine;
    machine.newCore = (...parameters) => {
      // The constructor already applies entries.
      running.set(parameters[1], { machine, bugs: new Set(bugs) });
      return newCore(...parameters);
    };
  }
  bugs.add(bug);
  const storage = machine.core?.replicasForTests[0]?.nodeContext.store.durableSource;
  if (storage === undefined) return;
  const build = running.get(storage) ?? { machine, bugs: new Set<Bug>() };
  running.set(storage, build);
  build.bugs.add(bug);
}

/** Restarts, snapshots and splits all create state machines, so each one gets the bugs when it first applies an entry. */
function patchApply(): void {
  if (isApplyPatched) return;
  isApplyPatched = true;
  const apply = Reflect.get(StateMachine.prototype, 'apply');
  StateMachine.prototype.apply = function (this: StateMachine, ...parameters) {
    const build = running.get(this.store.durableSource);
    if (build !== undefined && !patched.has(this)) patchWrites(this, build);
    return apply.call(this, ...parameters);
  };
}

function patchWrites(state: StateMachine, { machine, bugs }: Build): void {
  patched.add(state);
  const { values } = state;
  const strike = (bug: Bug, origin: string | null = null): void =>
    bug.onStrike?.({ machine, partition: state.partition, index: state.applied, origin });
  const putValue = values.put.bind(values);
  values.put = (...parameters) => {
    putValue(...parameters);
    const [key, record, , region] = parameters;
    for (const bug of bugs) {
      if (bug.kind !== 'throw' || bug.key !== key || (bug.isRemoteOnly === true && region === machine.region)) continue;
      if (bug.value !== undefined && !registerTextOf(record).includes(bug.value)) continue;
      strike(bug, region);
      throw new PlantedError(bug.message ?? 'an exception that a test has planted');
    }
  };
  const putRecord = values.records.put.bind(values.records);
  values.records.put = (key, record) => {
    for (const bug of bugs) {
      if (bug.kind !== 'wrongBytes' || bug.key !== key || !registerTextOf(record).includes(bug.value)) continue;
      strike(bug);
      return putRecord(key, withRegisterText(record, registerTextOf(record).replace(bug.value, bug.stored)));
    }
    putRecord(key, record);
  };
}

/** Latin-1 maps each byte to one character, so the rest of a binary value survives a replacement. */
function registerTextOf({ value }: KeyRecord): string {
  const first = value.parts[0];
  return first?.type === 'register' && first.value !== null ? Buffer.from(first.value).toString('latin1') : '';
}

function withRegisterText(record: KeyRecord, text: string): KeyRecord {
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
  const parts = record.value.parts.map((part) => (part.type === 'register' ? { ...part, value: bytes } : part));
  return { ...record, value: { ...record.value, parts } };
}
