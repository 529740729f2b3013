import {
  clientId,
  randomChance,
  randomInt,
  randomPick,
  utf8Decode,
  utf8Encode,
  type NodeId,
  type SeededRandom,
} from '@skerry/base';
import { rangeOperation, sessionGrant } from '@skerry/protocol';
import type { Answer, ClientRequest, KeyState, ProgramStep } from '@skerry/replica';
import { WriteCall, type WriteCallOptions } from '../clients/write-call.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { counterKeys, lockKeys, stems, type Exclusion } from './exclusion.ts';
import { Revisions } from './revisions.ts';

const allKeys = { key: 'etcd/', end: 'etcd0' } as const;
const timeoutMs = 400;
/** Errors that a correct region gives to these calls. */
const expectedErrors = /^(?:HISTORY_DISABLED|HISTORY_TRIMMED|REVISION_UNKNOWN|NO_LEADER|OVERLOADED|STORAGE_FULL)\b/;

/** One region's clients. They use `program`, `range`, `changes` and `compact` as the front ends do. */
export class RegionClients {
  callCount = 0;
  readonly world: World;
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #exclusion: Exclusion;
  readonly #violations: RunViolation[] = [];
  /** A region that is rebuilt or restored starts its revisions again. */
  readonly #lives: Map<World['firstLife'], Revisions> = new Map();
  #latest = 1;
  #sequence = 0;

  constructor(system: System, world: World, parts: { readonly random: SeededRandom; readonly exclusion: Exclusion }) {
    this.#system = system;
    this.world = world;
    this.#random = parts.random;
    this.#exclusion = parts.exclusion;
  }

  /** Makes one random call, or a short sequence of calls. */
  async step(): Promise<void> {
    const random = this.#random;
    const draw = randomInt(random, 0, 99);
    if (draw < 60) await this.#increment(randomPick(random, counterKeys));
    else if (draw < 66) await this.#lock(randomPick(random, lockKeys));
    else if (draw < 82) await this.#writePlain();
    else if (draw < 94) await this.#range(randomChance(random, 0.5) ? randomInt(random, 1, this.#latest) : null);
    else if (draw < 99 || this.#system.plan.frontEnds?.compacts !== true) await this.#readByProgram();
    else await this.#compact(Math.max(1, this.#latest - randomInt(random, 0, 30)));
  }

  /**
   * Watches all keys on one node for `forMs`. Resolves to the last reported revision, or to null if `after` is no
   * longer retained.
   */
  watch(node: NodeId, after: number, forMs: number): Promise<number | null> {
    const { world } = this;
    const revisions = this.#revisions;
    let reached: number | null = after;
    const operation = { kind: 'changes', ...allKeys, fromRevision: after + 1, previous: true } as const;
    const onAnswer = (answer: Answer): void => {
      if (reached === null || revisions !== this.#revisions) return;
      if (answer.kind === 'compacted') reached = null;
      else if (answer.kind !== 'changes') this.#checkError(answer);
      else if (answer.events.length > 0 || answer.revision > reached) {
        revisions.page({ node, after: reached, revision: answer.revision, events: answer.events });
        reached = Math.max(reached, answer.revision);
        if (answer.events.length > 0) world.ready(handle);
      }
    };
    const handle = world.request(node, { operation, timeoutMs: null }, { onAnswer, onLost: () => {} });
    this.callCount++;
    return this.sleep(forMs).then(() => {
      world.cancel(handle);
      return revisions === this.#revisions ? reached : null;
    });
  }

  /**
   * Watches all keys on one random node after another. When it cannot resume, it lists all keys again, like a
   * Kubernetes informer.
   */
  async follow(isStopped: () => boolean): Promise<void> {
    for (let after: number | null = null; !isStopped();) {
      after ??= await this.#range(null);
      if (after === null) await this.sleep(100);
      else after = await this.watch(this.#pickNode(), after, randomInt(this.#random, 200, 1_500));
    }
  }

  /** Reads every retained revision, and has every node report all changes since the oldest. */
  async readRetained(): Promise<void> {
    let oldest = await this.#range(null);
    if (oldest === null) return void this.#violations.push({ invariant: 'liveness', message: 'a range fails' });
    while (oldest > 1 && (await this.#range(oldest - 1)) !== null) oldest--;
    await Promise.all([...this.world.members].map((node) => this.watch(node, oldest, 300)));
  }

  /** Tests whether the region accepts a guarded write of the key. Resolves to null if that cannot be determined. */
  async accepts(key: string): Promise<boolean | null> {
    const condition = { interval: { key }, relation: '<', operand: { kind: 'modRevision', number: 0 } } as const;
    const steps = [{ kind: 'put', key, value: utf8Encode(''), onlyIf: condition }] as const;
    const id = { ...this.#nextId(), answeredBelow: 0, retry: false };
    const answer = await this.ask({ operation: { kind: 'program', steps, consistent: true }, id, timeoutMs });
    if (answer?.kind === 'program') return answer.outcome === 'refused' ? true : null;
    return answer?.kind === 'error' && answer.code === 'WRONG_LOCK_REGION' ? false : null;
  }

  judge(): RunViolation[] {
    const lives = [...this.#lives.values()];
    const violations = [...this.#violations, ...lives.flatMap((revisions) => revisions.judge())];
    if (lives.some(({ replayedCount }) => replayedCount > 0)) this.#system.sometimes.saw('range reproduced by changes');
    return violations.slice(0, 20);
  }

  sleep(ms: number): Promise<void> {
    return this.#wait((resolve) => this.#system.queue.after(ms, resolve));
  }

  /** Resolves to null if no response comes, or if the region has lost its data meanwhile. */
  ask(request: ClientRequest, node: NodeId = this.#pickNode()): Promise<Answer | null> {
    const { world } = this;
    const { firstLife } = world;
    this.callCount++;
    return this.#wait((resolve) => {
      const onAnswer = (answer: Answer): void => resolve(world.firstLife === firstLife ? answer : null);
      world.request(node, request, { onAnswer, onLost: () => resolve(null) });
      world.queue.after(3 * timeoutMs, () => resolve(null));
    });
  }

  /**
   * `--history` compares each key's history with the watch feed. They differ by design if a program changes a key twice, which
   * is one revision, and if a session releases a key, which is a revision without a write.
   */
  get #mustMatchFeed(): boolean {
    return this.#system.plan.options.includes('history');
  }

  get #revisions(): Revisions {
    const { firstLife, region } = this.world;
    const revisions = this.#lives.get(firstLife) ?? new Revisions(region);
    this.#lives.set(firstLife, revisions);
    return revisions;
  }

  async #increment(key: string): Promise<void> {
    const operation = rangeOperation({ key }, { consistent: true, staleReadPrefixes: [] });
    const read = await this.ask({ operation, timeoutMs });
    if (read?.kind !== 'range' || read.timeout) return;
    const [current] = read.entries;
    const count = Number.parseInt(utf8Decode(current?.value ?? new Uint8Array()) || '0', 10) + 1;
    const operand = { kind: 'modRevision', number: current?.modRevision ?? 0 } as const;
    const condition = { interval: { key }, relation: '=', operand } as const;
    const value = `${count} ${this.world.region}`;
    const put = { kind: 'put', key, value: utf8Encode(value) } as const;
    // The first form is an etcd transaction, and the second is Consul's check-and-set.
    const step: ProgramStep = randomChance(this.#random, 0.5)
      ? { kind: 'branch', conditions: [condition], then: [put], otherwise: [] }
      : { ...put, onlyIf: condition };
    const revisions = this.#revisions;
    const answer = await this.#write({ kind: 'program', steps: [step], consistent: true });
    if (answer?.kind !== 'program') return;
    const [first] = answer.results;
    const succeeded = answer.outcome === 'applied' && (first?.kind !== 'branch' || first.succeeded);
    this.#exclusion.accepted(this.world, key, succeeded ? count : null);
    if (succeeded) revisions.wrote(answer.revision, key, value);
  }

  async #lock(key: string): Promise<void> {
    const random = this.#random;
    const isSession = randomChance(random, 0.5);
    const lease = `${isSession ? 'consul' : 'etcd'}.${this.world.index + 1}0${++this.#sequence}`;
    const ttlMs = randomInt(random, 200, 1_500);
    const behavior = this.#mustMatchFeed ? 'delete' : randomPick(random, ['release', 'delete'] as const);
    const session = { behavior, lockDelayMs: 0, description: '' };
    const grant = isSession
      ? sessionGrant(lease, session, ttlMs / 2)
      : ({ kind: 'leaseGrant', lease, ttlMs, key: '' } as const);
    if ((await this.#write(grant)) === null) return;
    const value = utf8Encode(lease);
    const step: ProgramStep = isSession
      ? { kind: 'lock', action: 'acquire', key, value, flags: '7', session: lease }
      : { kind: 'put', key, value, lease };
    const answer = await this.#write({ kind: 'program', steps: [step], consistent: true });
    if (answer?.kind === 'program' && answer.outcome === 'applied') this.#exclusion.accepted(this.world, key, null);
  }

  async #compact(revision: number): Promise<void> {
    this.#revisions.compacted.add(revision);
    await this.#write({ kind: 'compact', key: '', revision });
  }

  /** Unguarded writes work in every region. */
  async #writePlain(): Promise<void> {
    const random = this.#random;
    const stem = `${randomPick(random, stems)}plain`;
    const [key, value] = [`${stem}${randomInt(random, 1, 2)}`, `${this.world.region} ${++this.#sequence}`];
    const put = { kind: 'put', key, value: utf8Encode(value) } as const;
    const remove = { kind: 'delete', interval: { key: stem, end: `${stem}9` } } as const;
    const steps = randomPick<readonly ProgramStep[]>(random, [
      [put],
      [{ ...put, key: `${stem}3` }, put],
      [remove],
      this.#mustMatchFeed ? [put] : [remove, put],
    ]);
    const revisions = this.#revisions;
    const answer = await this.#write({ kind: 'program', steps, consistent: true }, false);
    if (answer?.kind === 'program' && answer.outcome === 'applied' && steps.includes(put))
      revisions.wrote(answer.revision, key, value);
  }

  /** Reads all keys at a revision, or at the latest one. Resolves to the revision, or to null if the read fails. */
  async #range(revision: number | null): Promise<number | null> {
    const node = this.#pickNode();
    const consistent = revision !== null || randomChance(this.#random, 0.5);
    const read = revision === null ? allKeys : { ...allKeys, revision };
    const answer = await this.ask(
      { operation: rangeOperation(read, { consistent, staleReadPrefixes: [] }), timeoutMs },
      node,
    );
    if (answer !== null) this.#checkError(answer);
    if (answer?.kind !== 'range' || answer.summary === undefined) return null;
    this.#latest = answer.summary.revision;
    this.#revisions.range(node, revision ?? this.#latest, answer.entries as readonly KeyState[]);
    return revision ?? this.#latest;
  }

  async #readByProgram(): Promise<void> {
    const node = this.#pickNode();
    const steps = [{ kind: 'read', read: allKeys }] as const;
    const operation = { kind: 'program', steps, consistent: randomChance(this.#random, 0.5) } as const;
    const answer = await this.ask({ operation, timeoutMs }, node);
    if (answer !== null) this.#checkError(answer);
    const [result] = answer?.kind === 'program' ? answer.results : [];
    if (answer?.kind === 'program' && result?.kind === 'entries')
      this.#revisions.range(node, answer.revision, result.entries);
  }

  /** Resolves to null unless the write was applied or refused. */
  #write(operation: WriteCallOptions['operation'], isGuarded = true): Promise<Answer | null> {
    const { world } = this;
    const onAnomaly = (message: string): void => {
      if (isGuarded && message.startsWith('WRONG_LOCK_REGION')) world.sometimes.saw('guarded write refused');
      else if (!expectedErrors.test(message)) this.#violations.push({ invariant: 'unexpected error', message });
    };
    const call = {
      world,
      random: this.#random,
      operation,
      id: this.#nextId(),
      answeredBelow: () => 0,
      timeoutMs,
      onAnomaly,
    };
    this.callCount++;
    return this.#wait(
      (resolve) =>
        new WriteCall(
          {
            ...call,
            pickNode: () => this.#pickNode(),
            onEnd: (end) => resolve(end.kind === 'answer' ? end.answer : null),
          },
          0,
        ),
    );
  }

  /** Each write has a session of its own, so that no call has to acknowledge the results of others. */
  #nextId(): { readonly client: ReturnType<typeof clientId>; readonly sequence: number } {
    return { client: clientId(`${this.world.index + 1}0${++this.#sequence}`.padStart(32, '0')), sequence: 1 };
  }

  #checkError(answer: Answer): void {
    if (answer.kind === 'error' && !expectedErrors.test(answer.code))
      this.#violations.push({ invariant: 'unexpected error', message: `${answer.code}: ${answer.detail}` });
  }

  #pickNode(): NodeId {
    return randomPick(this.#random, [...this.world.members]);
  }

  /** A promise that an event of the simulation resolves. The simulation lets its continuation run before the next event. */
  #wait<T>(start: (resolve: (value: T) => void) => unknown): Promise<T> {
    return new Promise((resolve) => {
      start((value) => {
        this.#system.owePromises();
        resolve(value);
      });
    });
  }
}
