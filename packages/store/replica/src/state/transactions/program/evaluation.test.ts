import {
  programWrites,
  type Condition,
  type IntervalRead,
  type KeyInterval,
  type KeyState,
  type Operand,
  type ProgramStep,
  type StepFailure,
  type StepResult,
} from '@skerry/api';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { StateBench } from '../../../testing/state-bench.ts';
import { readProgram } from './commands.ts';
import type { ProgramResult } from './layout.ts';

/* The model keeps a full copy of all keys for each revision, and shares no code with the engine. */

type Keys = ReadonlyMap<string, KeyState>;
type Failure = Omit<StepFailure, 'step'>;

const counterKey = 'bb';
const leaseNumbers: Readonly<Record<string, number>> = { 'etcd.5': 5, 'etcd.fffffffffffffffe': -2 };
const sessions = ['s1', 's2'];

function inside(keys: Keys, { key: from, end }: KeyInterval): KeyState[] {
  const isInside = ({ key }: KeyState): boolean =>
    end === undefined ? key === from : key >= from && (end === '' || key < end);
  return [...keys.values()].filter(isInside).sort((a, b) => (a.key < b.key ? -1 : 1));
}

function holderOf(state: KeyState | undefined): string | undefined {
  return sessions.find((one) => one === state?.lease);
}

function sidesOf(state: KeyState | undefined, operand: Operand): readonly [number | string, number | string] {
  if (operand.kind === 'value') return [String(state?.value), String(operand.value)];
  if (operand.kind === 'session') return [holderOf(state) ?? '', operand.session];
  if (operand.kind === 'leaseNumber') return [leaseNumbers[state?.lease ?? ''] ?? 0, Number(operand.decimal)];
  return [state?.[operand.kind] ?? 0, operand.number];
}

function violation(keys: Keys, condition: Condition | undefined): Failure | null {
  if (condition === undefined) return null;
  const holds = (state?: KeyState): boolean => {
    const [a, b] = sidesOf(state, condition.operand);
    return { '=': a === b, '!=': a !== b, '<': a < b, '>': a > b }[condition.relation];
  };
  const states = inside(keys, condition.interval);
  const isMet =
    states.length > 0 ? states.every(holds) : (condition.ifEmpty ?? (condition.operand.kind !== 'value' && holds()));
  const found = states.find((state) => !holds(state));
  return isMet ? null : { reason: 'condition', found: found === undefined ? null : bare(found) };
}

const bare = (state: KeyState): KeyState => ({ ...state, value: null });
const failed = (reason: Failure['reason']): Failure => ({ reason, found: null });
const listed = (entries: KeyState[], count = entries.length, more = false): StepResult => {
  return { kind: 'entries', entries, count, more };
};

class Model {
  /** Revision 1 is the first item. */
  readonly #revisions: Keys[] = [new Map()];
  /** A put takes a revision even if the program deletes its key again. */
  #hasPut = false;
  #keys: Map<string, KeyState> = new Map();

  get #initial(): Keys {
    return this.#revisions.at(-1) as Keys;
  }

  run(steps: readonly ProgramStep[]): ProgramResult {
    this.#keys = new Map(this.#initial);
    this.#hasPut = false;
    const ends = this.#steps(steps);
    const failures = ends.flatMap((end, step) => ('reason' in end ? [{ step, ...end }] : []));
    const isChanged =
      this.#hasPut ||
      [...this.#initial.keys(), ...this.#keys.keys()].some((key) => this.#initial.get(key) !== this.#keys.get(key));
    if (failures.length === 0 && isChanged) this.#revisions.push(this.#keys);
    const results = failures.length === 0 ? (ends as StepResult[]) : [];
    return { kind: 'program', revision: this.#revisions.length, term: 1, results, failures };
  }

  #steps(steps: readonly ProgramStep[]): (StepResult | Failure)[] {
    return steps.flatMap((step) => {
      if (step.kind !== 'branch') return [this.#step(step)];
      const succeeded = step.conditions.every((condition) => violation(this.#initial, condition) === null);
      return [{ kind: 'branch', succeeded }, ...this.#steps(succeeded ? step.then : step.otherwise)];
    });
  }

  #step(step: Exclude<ProgramStep, { kind: 'branch' }>): StepResult | Failure {
    const keys = this.#keys;
    if (step.kind === 'read') return this.#read(step.read);
    if (step.kind === 'assert')
      return violation(keys, step.condition) ?? listed(inside(keys, step.condition.interval).slice(0, 1).map(bare));
    if (step.kind === 'lock') return this.#lock(step);
    return violation(keys, step.onlyIf) ?? (step.kind === 'put' ? this.#put(step) : this.#delete(step));
  }

  #read(read: IntervalRead): StepResult | Failure {
    if (read.revision === 0) return failed('compacted');
    const keys = read.revision === undefined ? this.#keys : this.#revisions[read.revision - 1];
    if (keys === undefined) return failed('futureRevision');
    const all = inside(keys, read);
    const chosen = all.filter(({ modRevision }) => modRevision >= (read.minModRevision ?? 0));
    if (read.descending === true) chosen.reverse();
    const entries = chosen.slice(0, read.limit).map((state) => (read.keysOnly === true ? bare(state) : state));
    return listed(entries, all.length, entries.length < chosen.length);
  }

  #delete({ interval, report }: Extract<ProgramStep, { kind: 'delete' }>): StepResult | Failure {
    if (interval.key === counterKey && interval.end === undefined) return failed('wrongType');
    const gone = inside(this.#keys, interval);
    for (const { key } of gone) this.#keys.delete(key);
    return listed(report === undefined ? [] : gone, gone.length);
  }

  #put({ key, value, lease, keepLease, flags, report }: Extract<ProgramStep, { kind: 'put' }>): StepResult | Failure {
    const before = this.#keys.get(key);
    if (lease === 'gone') return failed('leaseNotFound');
    if (lease !== undefined && keepLease !== true && (holderOf(before) ?? lease) !== lease) return failed('lockHeld');
    if (key === counterKey) return failed('wrongType');
    if (before === undefined && (value === null || keepLease === true)) return failed('keyNotFound');
    const after = this.#write(key, {
      value: value ?? before?.value,
      flags: value === null ? before?.flags : flags,
      lease: keepLease === true ? before?.lease : (lease ?? holderOf(before)),
    });
    if (report === 'written') return listed([bare(after)]);
    return listed(report === 'previous' && before !== undefined ? [before] : []);
  }

  #lock({ action, key, value, flags, session }: Extract<ProgramStep, { kind: 'lock' }>): StepResult | Failure {
    const before = this.#keys.get(key);
    if (action === 'release') {
      if (holderOf(before) !== session) return failed('lockNotHeld');
      return listed([bare(this.#write(key, { value, flags, lockIndex: before?.lockIndex }))]);
    }
    if (!sessions.includes(session)) return failed('sessionNotFound');
    if ((before?.lease ?? session) !== session) return failed('lockHeld');
    if (key === counterKey) return failed('wrongType');
    const lockIndex = (before?.lockIndex ?? 0) + (holderOf(before) === session ? 0 : 1);
    return listed([bare(this.#write(key, { value, flags, lease: session, lockIndex: lockIndex || undefined }))]);
  }

  #write(key: string, fields: { [Name in keyof KeyState]?: KeyState[Name] | undefined }): KeyState {
    this.#hasPut = true;
    const modRevision = this.#revisions.length + 1;
    const createRevision = this.#keys.get(key)?.createRevision ?? modRevision;
    const changeCount = (this.#initial.get(key)?.changeCount ?? 0) + 1;
    const state = { key, createRevision, modRevision, changeCount, ...fields } as KeyState;
    this.#keys.set(key, state);
    return state;
  }
}

const key = fc.constantFrom('a', 'a', 'ab', 'b', 'b', 'c', counterKey);
const value = fc.uint8Array({ max: 2, maxLength: 2 });
const small = fc.nat({ max: 6 });
const yes = fc.constant(true as const);
const flags = fc.constantFrom('7', '18446744073709551615');
const session = fc.constantFrom(...sessions, ...sessions, 'gone');
const rarely = <T extends object>(part: fc.Arbitrary<T>): fc.Arbitrary<T | object> =>
  fc.oneof({ weight: 4, arbitrary: fc.constant({}) }, part);
const merged = <T>(...parts: fc.Arbitrary<object>[]): fc.Arbitrary<T> =>
  fc.tuple(...parts).map((all) => Object.assign({}, ...all) as T);

const interval: fc.Arbitrary<KeyInterval> = fc.oneof(
  fc.record({ key }),
  fc.record({ key: fc.constantFrom('', 'a', 'aa', 'b'), end: fc.constantFrom('', 'ab', 'c', 'a') }),
);
const condition = merged<Condition>(
  fc.record({
    interval,
    relation: fc.constantFrom('=', '!=', '<', '>'),
    operand: fc.oneof(
      fc.record({ kind: fc.constant('value'), value }),
      fc.record({ kind: fc.constantFrom('createRevision', 'modRevision', 'changeCount'), number: small }),
      fc.record({ kind: fc.constant('leaseNumber'), decimal: fc.constantFrom('0', '5', '-2') }),
      fc.record({ kind: fc.constant('session'), session: fc.constantFrom('', ...sessions) }),
    ),
  }),
  rarely(fc.record({ ifEmpty: fc.boolean() })),
);
const onlyIf = rarely(fc.record({ onlyIf: condition }));
const read = merged<IntervalRead>(
  interval,
  rarely(fc.record({ revision: small })),
  fc.record(
    { limit: fc.constantFrom(1, 2), keysOnly: yes, descending: yes, minModRevision: small },
    { requiredKeys: [] },
  ),
);
const put = merged<ProgramStep>(
  fc.record({ kind: fc.constant('put'), key, value: fc.option(value, { freq: 10 }) }),
  fc.record({ flags, report: fc.constantFrom('previous', 'written') }, { requiredKeys: [] }),
  rarely(
    fc.oneof(
      fc.record({ lease: fc.constantFrom(...Object.keys(leaseNumbers), 'gone') }),
      fc.record({ keepLease: yes }),
    ),
  ),
  onlyIf,
);
const simpleStep = fc.oneof(
  { weight: 8, arbitrary: put },
  { weight: 5, arbitrary: merged<ProgramStep>(fc.record({ kind: fc.constant('read'), read })) },
  {
    weight: 3,
    arbitrary: merged<ProgramStep>(
      fc.record(
        { kind: fc.constant('delete'), interval, report: fc.constant('previous') },
        { requiredKeys: ['kind', 'interval'] },
      ),
      onlyIf,
    ),
  },
  merged<ProgramStep>(fc.record({ kind: fc.constant('assert'), condition })),
  {
    weight: 3,
    arbitrary: merged<ProgramStep>(
      fc.record({
        kind: fc.constant('lock'),
        action: fc.constantFrom('acquire', 'acquire', 'release'),
        key,
        value,
        session,
      }),
      rarely(fc.record({ flags })),
    ),
  },
);

function stepsOf(depth: number): fc.Arbitrary<ProgramStep[]> {
  if (depth === 0) return fc.array(simpleStep, { maxLength: 2 });
  const [conditions, inner] = [fc.array(condition, { maxLength: 2 }), stepsOf(depth - 1)];
  const branch = fc.record({ kind: fc.constant('branch' as const), conditions, then: inner, otherwise: inner });
  return fc.array(fc.oneof({ weight: 4, arbitrary: simpleStep }, branch), { maxLength: 4 });
}

function prepared(): StateBench {
  const bench = StateBench.withHistory();
  const settings = { behavior: 'release', lockDelayMs: 0, description: '' } as const;
  const open = { kind: 'leaseOpen', ttlMs: 60_000, owner: null } as const;
  bench.apply([
    { kind: 'update', id: bench.nextId(), key: counterKey, request: { type: 'counter', action: 'add', amount: 1 } },
    ...Object.keys(leaseNumbers).map((lease) => ({ ...open, id: bench.nextId(), lease, session: null })),
    ...sessions.map((lease) => ({ ...open, id: bench.nextId(), lease, session: settings })),
  ]);
  return bench;
}

const readAll: ProgramStep[] = [{ kind: 'read', read: { key: '', end: '' } }];

it('programs give the results and the state of a naive model, however they are grouped into log entries', () => {
  const entry = fc.record({ programs: fc.array(stepsOf(2), { minLength: 1, maxLength: 4 }), reopens: fc.boolean() });
  fc.assert(
    fc.property(fc.array(entry, { minLength: 3, maxLength: 10 }), (entries) => {
      const [bench, model] = [prepared(), new Model()];
      for (const { programs, reopens } of entries) {
        const results = bench.apply(programs.map((steps) => ({ kind: 'program', id: bench.nextId(), steps })));
        expect(results).toEqual(programs.map((steps) => model.run(steps)));
        if (reopens) bench.reopen();
        for (const steps of [readAll, ...programs.filter((one) => !programWrites(one))])
          expect(readProgram(bench.state, steps)).toEqual(model.run(steps));
      }
    }),
    { numRuns: 25 },
  );
});
