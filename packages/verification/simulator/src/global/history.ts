import { isDeepStrictEqual } from 'node:util';
import {
  checkLinearizability,
  registerModel,
  type Operation,
  type RegisterInput,
  type RegisterOutput,
} from '@skerry/checkers';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';

export type WriteInput = Exclude<RegisterInput, { readonly op: 'read' }>;
/** A definite outcome. `version` is that of the value which an applied write left. The `resolve` of a transaction reports no fields. */
export type Result =
  | { readonly outcome: 'applied'; readonly version?: string | null }
  | { readonly outcome: 'refused'; readonly current?: string | null }
  | { readonly outcome: 'notApplied' };

/** One write, with all its attempts. Times are true times. */
export interface Write {
  readonly key: string;
  readonly process: string;
  readonly input: WriteInput;
  readonly callAt: number;
  /** The wall-clock time before which the value must not expire. It is 0 while that is unknown, and null without a deadline. */
  deadlineMs: number | null;
  /** True if the call names no `regions`, so that a majority read may miss it. */
  readonly isFast?: boolean;
  /** The first definite outcome that any caller learned. */
  end: (Result & { readonly at: number }) | null;
}

interface Read {
  readonly key: string;
  readonly process: string;
  readonly callAt: number;
  readonly at: number;
  readonly value: string | null;
  readonly version: string | null;
}

/** A value that a region showed, to a reader or in its change feed. */
export interface Sighting {
  readonly key: string;
  readonly value: string;
  readonly version: string | null;
  readonly where: string;
}

type Call = Operation<RegisterInput, RegisterOutput>;

export interface Judging {
  /** The invariant is void from this time on, so later responses do not count. It is infinite if the invariant holds throughout. */
  readonly untilMs: number;
  /** The time at which the regions had converged. Every value that some region showed had taken effect by then, or when it was first shown. */
  readonly convergedAt: number;
  /** Returns the earliest true time at which some clock may have read `wallMs`. */
  readonly reachedAtMs: (wallMs: number) => number;
}

/** The calls on some keys, and the checks of I37 or I3. Each written value is unique, so a value identifies its write. */
export class History {
  readonly violations: RunViolation[] = [];
  readonly unknown: string[] = [];
  readonly #system: System;
  readonly #invariant: string;
  readonly #writes: Write[] = [];
  readonly #byValue: Map<string, Write> = new Map();
  readonly #reads: Record<'linearizable' | 'majority', Read[]> = { linearizable: [], majority: [] };
  readonly #sightings: (Sighting & { readonly at: number })[] = [];
  readonly #contradictions: { readonly at: number; readonly message: string }[] = [];
  #lastAt = 0;

  constructor(system: System, invariant = 'I37') {
    this.#invariant = invariant;
    this.#system = system;
  }

  get keys(): Set<string> {
    return new Set(this.#writes.map(({ key }) => key));
  }

  /** Returns the true time, made unique so that the events of one instant keep their order. */
  now(): number {
    return (this.#lastAt = Math.max(this.#lastAt + 1e-6, this.#system.queue.nowMs));
  }

  begin(call: Omit<Write, 'callAt' | 'end'>): Write {
    const write: Write = { ...call, callAt: this.now(), end: null };
    const value = valueOf(write);
    this.#writes.push(write);
    if (value !== null) this.#byValue.set(value, write);
    this.#system.trace.line(`global ${describe(write)} begins`);
    return write;
  }

  /** Records the outcome that an attempt or a `resolve` returned. All of them must agree. */
  end(write: Write, result: Result): void {
    const at = this.now();
    const text = JSON.stringify(result);
    this.#system.trace.line(`global ${describe(write)} ends ${text}`);
    const { at: _, ...first } = (write.end ??= { ...result, at });
    if (!isDeepStrictEqual({ ...result, ...first }, { ...first, ...result }))
      this.contradict(`${describe(write)} ended as ${JSON.stringify(first)}, and then as ${text}`);
    else write.end = { ...result, ...write.end };
    const { key } = write;
    const where = `the response to ${describe(write)}`;
    const value = result.outcome === 'refused' ? result.current : result.outcome === 'applied' ? valueOf(write) : null;
    const version = result.outcome === 'applied' ? (result.version ?? null) : null;
    if (value != null) this.saw({ key, value, version, where });
  }

  /** Records a violation that counts unless the invariant is void by now. */
  contradict(message: string): void {
    this.#contradictions.push({ at: this.now(), message });
  }

  read(kind: 'global' | 'consistent' | 'majority' | 'local', read: Omit<Read, 'at'>): void {
    const { key, value, version, process } = read;
    this.#system.trace.line(
      `global ${kind} read of ${key} by ${process} since ${read.callAt.toFixed(1)} returns ${value}`,
    );
    if (kind !== 'local') this.#reads[kind === 'majority' ? kind : 'linearizable'].push({ ...read, at: this.now() });
    if (value !== null) this.saw({ key, value, version, where: `a ${kind} read by ${process}` });
  }

  saw(sighting: Sighting): void {
    this.#sightings.push({ ...sighting, at: this.now() });
  }

  judge(judging: Judging): void {
    const { untilMs } = judging;
    for (const write of this.#writes) if (write.end !== null && write.end.at >= untilMs) write.end = null;
    for (const { at, message } of this.#contradictions) if (at < untilMs) this.#fail(message);
    const shown = this.#checkSightings(untilMs);
    for (const read of this.#reads.majority) if (read.at < untilMs) this.#checkMajorityRead(read, judging);
    for (const key of this.keys) this.#checkKey(key, { ...judging, shown });
  }

  /** Checks that each shown value was decided, and only once. Returns when each write was first shown. */
  #checkSightings(untilMs: number): Map<Write, number> {
    const shown = new Map<Write, number>();
    const versions = new Map<Write, string>();
    for (const { key, value, version, where, at } of this.#sightings) {
      if (at >= untilMs) continue;
      const write = this.#byValue.get(value);
      const outcome = write?.end?.outcome ?? 'applied';
      if (write?.key !== key) this.#fail(`${where} shows ${value} in ${key}, which no call wrote there`);
      else if (outcome !== 'applied') this.#fail(`${where} shows the value of ${describe(write)}, which is ${outcome}`);
      else {
        if (!shown.has(write)) shown.set(write, at);
        if (version === null) continue;
        const first = versions.get(write) ?? version;
        versions.set(write, first);
        if (first !== version)
          this.#fail(`${describe(write)} took effect twice: as ${first}, and as ${version} in ${where}`);
      }
    }
    return shown;
  }

  /** A majority read may show a write that only a minority has, but nothing older than an acknowledged write that named `regions`. */
  #checkMajorityRead(read: Read, { reachedAtMs }: Judging): void {
    const writes = this.#writes.filter(({ key, end }) => key === read.key && (end?.outcome ?? 'applied') === 'applied');
    const sources = writes.filter((write) => {
      const hasExpired = read.value === null && write.deadlineMs !== null && reachedAtMs(write.deadlineMs) < read.at;
      return write.callAt < read.at && (valueOf(write) === read.value || hasExpired);
    });
    const missed = writes.find(({ end, callAt, isFast }) => {
      if (isFast === true || end?.outcome !== 'applied' || end.at > read.callAt) return false;
      if (read.version !== null && end.version != null && read.version < end.version) return true;
      return sources.every((source) => (source.end?.at ?? Infinity) < callAt);
    });
    if (missed === undefined) return;
    const times = `from ${read.callAt.toFixed(1)} to ${read.at.toFixed(1)} ms`;
    this.#fail(`a majority read by ${read.process} ${times} returned ${read.value}, and so missed ${describe(missed)}`);
  }

  #checkKey(
    key: string,
    { untilMs, convergedAt, reachedAtMs, shown }: Judging & { readonly shown: Map<Write, number> },
  ): void {
    const calls: Call[] = [];
    const add = (call: Omit<Call, 'id'>): void => void calls.push({ ...call, id: calls.length });
    for (const write of this.#writes) {
      const { process, input, callAt, end, deadlineMs } = write;
      if (write.key !== key || callAt >= untilMs || end?.outcome === 'notApplied') continue;
      // A leader repeats a request that has lost its caller, which can be after the regions have converged.
      const shownAt = Math.max(convergedAt, shown.get(write) ?? Infinity);
      const known = end ?? (shown.has(write) ? ({ outcome: 'applied', at: shownAt } as const) : null);
      const completion = known === null ? unknown : ({ kind: 'returned', output: known, at: known.at } as const);
      add({ process, input, callAt, completion });
      if (deadlineMs === null || end?.outcome === 'refused') continue;
      // An expiry is a deletion of that one value, which may happen at any time after some clock has passed the deadline.
      const expiry = { op: 'cas', oldValue: valueOf(write), newValue: null } as const;
      const dueAt = Math.max(callAt, reachedAtMs(deadlineMs));
      if (dueAt < Infinity) add({ process: 'expiry', input: expiry, callAt: dueAt, completion: unknown });
    }
    for (const { process, callAt, at, value } of this.#reads.linearizable.filter((read) => read.key === key)) {
      const completion = { kind: 'returned', output: { outcome: 'read', value }, at } as const;
      if (at < untilMs) add({ process, input: { op: 'read' }, callAt, completion });
    }
    const result = checkLinearizability(registerModel, calls, { stepsMax: 5_000_000 });
    if (result.verdict === 'unknown')
      this.unknown.push(`${this.#invariant}: the search in ${key} reached its limit of ${result.reason}`);
    if (result.verdict !== 'violated') return;
    const before = result.longest.slice(-4).map(describeCall).join('; ');
    this.#fail(`${key} is not linearizable: ${describeCall(result.blocked)} cannot follow [${before}]`);
  }

  #fail(message: string): void {
    this.violations.push({ invariant: this.#invariant, message });
  }
}

const unknown = { kind: 'unknown' } as const;

export function valueOf({ input }: Pick<Write, 'input'>): string | null {
  return input.op === 'write' ? input.value : input.newValue;
}

export function describe({ key, input, process, callAt }: Write): string {
  return `${registerModel.describe(input, null).replace(' -> ?', '')} of ${key} by ${process} at ${callAt.toFixed(1)} ms`;
}

function describeCall({ process, input, callAt, completion }: Call): string {
  const [output, end] = completion.kind === 'returned' ? [completion.output, completion.at.toFixed(1)] : [null, '?'];
  const current = output?.outcome === 'refused' && output.current !== undefined ? ` for ${output.current}` : '';
  return `${registerModel.describe(input, output)}${current} by ${process} from ${callAt.toFixed(1)} to ${end} ms`;
}
