import { assertPresent } from '@skerry/base';
import { checkLinearizability } from '../../linearizability.ts';
import type { Completion, Operation } from '../../model.ts';
import { registerModel, type RegisterInput, type RegisterOutput } from '../register.ts';
import {
  covers,
  Region,
  type Decision,
  type Entry,
  type Mark,
  type Proposal,
  type Request,
  type Rule,
} from './region.ts';

export const keys = ['a', 'b'] as const;
/** The time for which a caller may retry with an idempotency key. Outcomes are kept for a margin longer. */
export const retention = 100;
const margin = 10;
const healingRoundsMax = 60;

export class Violation extends Error {
  readonly kind: 'agreement' | 'twice' | 'undecided' | 'linearizability' | 'stall';

  constructor(kind: Violation['kind'], detail: string) {
    super(`${kind}: ${detail}`);
    this.kind = kind;
  }
}

/** The work of a node. It yields the condition under which it can continue. */
type Work<Result = void> = Generator<() => boolean, Result>;
const always = (): boolean => true;

interface Task {
  readonly at: number;
  readonly role: 'holder' | 'call';
  readonly work: Work;
  isReady: () => boolean;
}

export interface Write {
  readonly key?: string;
  readonly value: string | null;
  /** The value that a swap expects. A set or delete has none. */
  readonly expected?: string | null;
  readonly expiresIn?: number;
  readonly hasIdempotencyKey?: boolean;
}

/** A caller's view of one call, over all its attempts. */
export interface Call {
  readonly key: string;
  readonly input: RegisterInput;
  readonly callAt: number;
  completion: Completion<RegisterOutput> | 'notApplied';
}

export interface WriteCall extends Call {
  readonly request: Request;
  /** The true time of the first attempt, if the call has an idempotency key. */
  readonly firstSent: number | null;
}

/** The regions, their logs and their nodes. Nothing happens by itself: a script or the random search calls each step. */
export class World {
  readonly regions: readonly Region[];
  /** The numbers of the regions that are not lost. */
  alive: number[];
  now = 0;
  tasks: Task[] = [];
  /** The number of keys on whose history the checker gave up, which proves nothing either way. */
  uncheckedCount = 0;
  readonly writes: WriteCall[] = [];
  readonly #skews: readonly number[];
  readonly #without: Rule | null;
  readonly #logs: Entry[][];
  readonly #calls: Call[] = [];
  readonly #exchanges: Set<{ readonly at: number; readonly sent: Mark; readonly reports: Map<number, Mark> }> =
    new Set();
  readonly #repairs: Map<number, { readonly from: number; readonly steps: Generator<void, void> }> = new Map();
  /** The requests that a node repeats while its caller waits. */
  readonly #awaited: Map<Request, number> = new Map();
  readonly #chosen: Map<number, Decision> = new Map();
  readonly #dotOfId: Map<string, number> = new Map();
  #events = 0;

  /** `skews` has the error of each region's clock. */
  constructor(skews: readonly number[], without: Rule | null) {
    this.#skews = skews;
    this.#without = without;
    this.regions = skews.map(() => new Region(skews.length, (rule) => this.#follows(rule)));
    this.alive = [...skews.keys()];
    this.#logs = skews.map(() => []);
  }

  get chosenCount(): number {
    return this.#chosen.size;
  }

  region(at: number): Region {
    return assertPresent(this.regions[at], 'a region has this number', { at });
  }

  write(at: number, { key = 'a', value, expected, expiresIn = Infinity, hasIdempotencyKey }: Write): WriteCall {
    const time = this.#clock(at);
    const common = {
      id: `call ${this.#events}`,
      key,
      value,
      deadline: time + expiresIn,
      idTime: time,
      refusedFrom: time,
      time,
    };
    const request: Request = { ...common, kind: expected === undefined ? 'set' : 'swap', expected: expected ?? null };
    const input: RegisterInput =
      expected === undefined ? { op: 'write', value } : { op: 'cas', oldValue: expected, newValue: value };
    const call = Object.assign(this.#invoke(key, input), {
      request,
      firstSent: hasIdempotencyKey === true ? this.now : null,
    });
    // For the checker, expiry is a swap that may take effect once at any later time.
    if (expiresIn !== Infinity) this.#invoke(key, { op: 'cas', oldValue: value, newValue: null });
    this.writes.push(call);
    this.retry(at, call);
    return call;
  }

  retry(at: number, call: WriteCall, kind: Request['kind'] = call.request.kind): void {
    let request: Request = { ...call.request, kind, time: this.#clock(at) };
    if (call.firstSent !== null) {
      if (this.now - call.firstSent >= retention) return;
      const idTime = this.#majorityClock();
      const earlier = this.#follows('a retry with an idempotency key must not wait for long') ? retention : 0;
      request = { ...request, idTime, refusedFrom: idTime - earlier };
    }
    this.#start(at, 'call', this.#attempt(at, call, request));
  }

  read(at: number, key = 'a'): Call {
    const call = this.#invoke(key, { op: 'read' });
    this.#start(at, 'call', this.#read(at, call));
    return call;
  }

  repeatRequests(at: number): void {
    for (const [request, waitsAt] of this.#awaited) if (waitsAt === at) this.#log(at, { kind: 'request', request });
  }

  /** Takes a higher ballot, if there is work. The model has no timers, so the schedule decides when. */
  takeOver(at: number): void {
    const isOpen = this.region(at).openProposal !== null;
    const finishes = isOpen && this.#follows('a leader finishes an open proposal without a request');
    if (!finishes && this.#waiting(at).length === 0) return;
    this.#endHolder(at);
    this.#start(at, 'holder', this.#hold(at));
  }

  changeLeader(at: number): void {
    const region = this.region(at);
    region.queue = [];
    region.deposedMark = region.mark;
    this.#endHolder(at);
    this.#repairs.delete(at);
  }

  lose(at: number): void {
    this.alive = this.alive.filter((other) => other !== at);
    this.tasks = this.tasks.filter((task) => task.at !== at);
  }

  raiseHorizon(at: number): void {
    this.#log(at, { kind: 'horizon', horizon: this.#majorityClock() - retention - margin });
  }

  /** Applies the next entry of a log from the copy in `from`. Anti-entropy holds the logs back. */
  deliver(from: number, to: number, origin: number): boolean {
    const position = this.region(to).positions[origin] ?? 0;
    if (position >= (this.region(from).positions[origin] ?? 0) || this.#repairs.has(to)) return false;
    this.#apply(to, origin);
    return true;
  }

  /** Takes one step of anti-entropy. A step with another source abandons the run before it. */
  repair(from: number, to: number): void {
    const running = this.#repairs.get(to);
    const repair =
      running?.from === from ? running : { from, steps: this.region(to).repairFrom(this.region(from), keys) };
    this.#repairs.set(to, repair);
    if (repair.steps.next().done === true) this.#repairs.delete(to);
    this.#noteChosen(this.region(to).proposal);
  }

  abandonRepair(at: number): void {
    this.#repairs.delete(at);
  }

  /** Lets a voter respond to the open exchanges of a region. */
  report(voter: number, to: number): void {
    const { mark: current, deposedMark } = this.region(voter);
    for (const { at, sent, reports } of this.#exchanges) {
      if (at !== to || reports.has(voter)) continue;
      const isStale =
        deposedMark !== null && covers(deposedMark, sent) && !this.#follows('a quorum confirms each report');
      const mark = isStale ? deposedMark : current;
      if (covers(mark, sent) || !this.#follows('a voter reports only once it covers the mark'))
        reports.set(voter, mark);
    }
  }

  resume(task: Task): boolean {
    if (!task.isReady()) return false;
    const next = task.work.next();
    if (next.done === true) this.tasks = this.tasks.filter((other) => other !== task);
    else task.isReady = next.value;
    return true;
  }

  /** Lets only these regions work together, until `isDone` holds or they fall idle. */
  connect(group: readonly number[], isDone: () => boolean = () => false): void {
    for (let round = 0, isBusy = true; isBusy && round < healingRoundsMax; round++) {
      isBusy = false;
      for (const to of group)
        for (const from of group)
          for (const origin of this.regions.keys()) while (!isDone() && this.deliver(from, to, origin)) isBusy = true;
      for (const to of group) for (const from of group) if (!isDone()) this.report(from, to);
      for (const task of this.tasks.filter(({ at }) => group.includes(at)))
        if (!isDone() && this.resume(task)) isBusy = true;
    }
  }

  /** Connects all remaining regions, requires that every call completes, and checks the history. */
  finish(): void {
    this.#repairs.clear();
    this.#heal();
    for (const at of this.alive) for (const key of keys) this.read(at, key);
    this.#heal();
    for (const key of keys) {
      const operations = this.#calls.flatMap(
        ({ completion, ...call }, id): Operation<RegisterInput, RegisterOutput>[] =>
          call.key === key && completion !== 'notApplied' ? [{ ...call, id, process: `${id}`, completion }] : [],
      );
      const { verdict } = checkLinearizability(registerModel, operations, { stepsMax: 200_000 });
      if (verdict === 'violated') throw new Violation('linearizability', `no order explains the calls of key ${key}`);
      if (verdict === 'unknown') this.uncheckedCount++;
    }
  }

  #heal(): void {
    for (let round = 0; round < 2 * this.alive.length; round++) {
      this.connect(this.alive);
      if (!this.tasks.some(({ role }) => role === 'call')) return;
      if (this.#follows('a region fetches a mark that the logs do not deliver')) this.#fetchMarks();
      for (const at of this.alive) this.repeatRequests(at);
      this.connect(this.alive);
      this.takeOver(this.alive[round % this.alive.length] as number);
    }
    throw new Violation('stall', 'calls do not complete although a majority is connected');
  }

  /** Call it when the logs have nothing more. A proposal is missing if a region has skipped it, or deferred a higher one in its place. */
  #fetchMarks(): void {
    for (const to of this.alive)
      for (const from of this.alive) {
        if (covers(this.region(to).mark, this.region(from).mark)) continue;
        do this.repair(from, to);
        while (this.#repairs.has(to));
      }
  }

  *#exchange(at: number): Work<Mark> {
    const region = this.region(at);
    const exchange = { at, sent: region.mark, reports: new Map<number, Mark>() };
    this.#exchanges.add(exchange);
    yield () => this.#isMajority([...exchange.reports.values()].filter((mark) => covers(region.mark, mark)).length);
    this.#exchanges.delete(exchange);
    return exchange.sent;
  }

  /** Exchanges until a majority has the dot in its prefix. */
  *#spread(at: number, dot: number): Work {
    yield () => this.region(at).prefix >= dot;
    yield* this.#exchange(at);
  }

  *#hold(at: number): Work {
    const region = this.region(at);
    const ballot = (Math.floor(region.promise / this.regions.length) + 1) * this.regions.length + at;
    this.#log(at, { kind: 'promise', ballot });
    if (this.#follows('a holder prepares')) yield* this.#exchange(at);
    while (region.promise === ballot) {
      const open = this.#follows('a holder proposes an open proposal again') ? region.openProposal : null;
      const decisions = open?.decisions ?? this.#evaluate(at);
      const first = decisions[0]?.dot;
      if (first === undefined) {
        yield () => this.#waiting(at).length > 0;
        continue;
      }
      this.#log(at, { kind: 'proposal', proposal: { ballot, first, decisions, acceptors: new Set() } });
      yield* this.#exchange(at);
      if (region.promise !== ballot && this.#follows('a proposal is decided only under its promise')) return;
      for (const decision of decisions) {
        this.#log(at, { kind: 'commit', decision });
        yield always;
      }
      yield () => region.prefix >= first + decisions.length - 1;
    }
  }

  #waiting(at: number): Request[] {
    const { queue, outcomes, horizon } = this.region(at);
    return queue.filter(
      ({ id, refusedFrom }) =>
        !(outcomes.has(id) && this.#follows('a holder skips a request that has an outcome')) &&
        !(refusedFrom <= horizon && this.#follows('a holder skips an ID below its horizon')),
    );
  }

  #evaluate(at: number): Decision[] {
    const region = this.region(at);
    const batch = new Map(this.#waiting(at).map((request) => [request.id, request]));
    region.queue = [];
    const cells = new Map(region.cells);
    let stamp = this.#clock(at);
    if (this.#follows('timestamps are above all in the partition')) stamp = Math.max(stamp, region.highestStamp);
    return [...batch.values()].map((request, index) => {
      const { kind, key, value, expected, deadline, idTime } = request;
      const dot = region.prefix + 1 + index;
      const cell = cells.get(key);
      const isExpired = cell !== undefined && cell.deadline <= Math.max(this.#clock(at), request.time);
      const found = isExpired ? null : (cell?.value ?? null);
      const applies = kind === 'set' || (kind === 'swap' && found === expected);
      const deletes = isExpired && (kind === 'expire' || this.#follows('a refusal deletes an expired value'));
      const content = applies ? { value, deadline } : { value: null, deadline: Infinity };
      const write = applies || deletes ? { ...content, dot, stamp: (stamp += 1 / 1_024) } : null;
      if (write !== null) cells.set(key, write);
      const time = Math.max(
        this.#majorityClock(),
        this.#follows('an outcome is kept by the time of its ID') ? idTime : -Infinity,
      );
      const refusal = kind === 'resolve' ? 'notApplied' : 'refused';
      return { dot, request, result: applies ? 'applied' : refusal, found, write, time };
    });
  }

  /** Returns undefined if the horizon has passed the request, so that its outcome is unknown. */
  *#request(at: number, request: Request): Work<Decision | undefined> {
    const region = this.region(at);
    this.#awaited.set(request, at);
    this.#log(at, { kind: 'request', request });
    yield () => region.outcomes.has(request.id) || request.refusedFrom <= region.horizon;
    this.#awaited.delete(request);
    return region.outcomes.get(request.id);
  }

  *#attempt(at: number, call: Call, request: Request): Work {
    const outcome = yield* this.#request(at, request);
    if (outcome === undefined) return;
    const { dot, result, found } = outcome;
    if (this.#follows('a write responds once a majority has its dot')) yield* this.#spread(at, dot);
    if (result === 'notApplied') call.completion = result;
    else this.#respond(call, result === 'applied' ? { outcome: result } : { outcome: result, current: found });
  }

  *#read(at: number, call: Call): Work {
    const region = this.region(at);
    const { key } = call;
    const { prefix } = this.#follows('a read exchanges') ? yield* this.#exchange(at) : { prefix: 0 };
    const isExpired = (): boolean => (region.cells.get(key)?.deadline ?? Infinity) <= this.#clock(at);
    while (isExpired() && this.#follows('a read requests the deletion of an expired value')) {
      const [id, time, idTime] = [`expiry ${this.#events++}`, this.#clock(at), this.#majorityClock()];
      const empty = { value: null, expected: null, deadline: Infinity };
      const outcome = yield* this.#request(at, {
        ...empty,
        id,
        kind: 'expire',
        key,
        idTime,
        refusedFrom: idTime,
        time,
      });
      yield () => region.prefix >= (outcome?.dot ?? 0);
    }
    const cell = region.cells.get(key);
    const value = isExpired() ? null : (cell?.value ?? null);
    const dot = cell?.dot ?? (this.#follows('a missing key reflects the collected deletes') ? region.collected.dot : 0);
    if (dot > prefix && this.#follows('a read responds once a majority has its dot')) yield* this.#spread(at, dot);
    this.#respond(call, { outcome: 'read', value });
  }

  #invoke(key: string, input: RegisterInput): Call {
    const call: Call = { key, input, callAt: this.#events++, completion: { kind: 'unknown' } };
    this.#calls.push(call);
    return call;
  }

  #respond(call: Call, output: RegisterOutput): void {
    if (isOpen(call)) call.completion = { kind: 'returned', output, at: this.#events++ };
  }

  #start(at: number, role: Task['role'], work: Work): void {
    const task = { at, role, work, isReady: always };
    this.tasks.push(task);
    this.resume(task);
  }

  #endHolder(at: number): void {
    this.tasks = this.tasks.filter((task) => task.at !== at || task.role !== 'holder');
  }

  #log(at: number, entry: Entry): void {
    this.#logs[at]?.push(entry);
    // A commit could add a write that the source of a running anti-entropy has removed since.
    if (entry.kind === 'commit' && this.#follows('a commit does not pass a running anti-entropy'))
      this.#repairs.delete(at);
    this.#apply(at, at);
  }

  #apply(at: number, origin: number): void {
    const region = this.region(at);
    const position = region.positions[origin] ?? 0;
    const entry = assertPresent(this.#logs[origin]?.[position], 'a log has every applied entry', { origin, position });
    region.positions[origin] = position + 1;
    region.apply(entry);
    this.#noteChosen(region.proposal);
    if (entry.kind === 'commit' && this.#chosen.get(entry.decision.dot) !== entry.decision)
      throw new Violation('undecided', `region ${at} shows dot ${entry.decision.dot}, which no majority has accepted`);
  }

  /** Paxos calls a proposal chosen once a majority has accepted it, even if no region ever learns that. */
  #noteChosen(proposal: Proposal | null): void {
    if (proposal === null || !this.#isMajority(proposal.acceptors.size)) return;
    for (const decision of proposal.decisions) {
      const { dot, request } = decision;
      if ((this.#chosen.get(dot) ?? decision) !== decision)
        throw new Violation('agreement', `dot ${dot} has two calls`);
      if ((this.#dotOfId.get(request.id) ?? dot) !== dot) throw new Violation('twice', `${request.id} has two dots`);
      this.#chosen.set(dot, decision);
      this.#dotOfId.set(request.id, dot);
    }
  }

  #follows(rule: Rule): boolean {
    return rule !== this.#without;
  }

  #isMajority(count: number): boolean {
    return 2 * count > this.regions.length;
  }

  #clock(at: number): number {
    return this.now + (this.#skews[at] ?? 0);
  }

  /** The latest time that a majority of the clocks has reached. */
  #majorityClock(): number {
    return this.now + (this.#skews.toSorted((a, b) => a - b)[(this.#skews.length - 1) >> 1] ?? 0);
  }
}

export function isOpen({ completion }: Call): boolean {
  return completion !== 'notApplied' && completion.kind === 'unknown';
}
