import { randomChance, randomInt, randomPick, utf8Encode } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import type { Machine } from '@skerry/testing/internal';
import { Requests } from '../clients/requests.ts';
import { backupOf, checksRestarts, loseDisks, recordsOf, type Disks } from '../faults/lost-disks.ts';
import { Fleet } from '../fleet/fleet.ts';
import type { Run, Workload } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { MistakesChecker } from './checker.ts';
import type { Mistake, MistakesPlan } from './plan.ts';
import { deletionOf, drawWrite, prefix, viewsIn, type Write } from './writes.ts';

const yearMs = 365 * 86_400_000;
const waitMsMax = 90_000;
/** A key that exists before the first mistake, and that no caller may replace with a default. */
const settingKey = `${prefix}setting`;

/** The `--mistakes` workload. All regions write values of every type, while the operator of the first one makes mistakes. */
export class MistakesRun implements Workload {
  readonly violations: readonly RunViolation[];
  readonly #run: Run;
  readonly #plan: MistakesPlan;
  readonly #victim: World;
  readonly #checker: MistakesChecker;
  readonly #requests: Requests;
  readonly #open: Set<{ readonly world: World }> = new Set();
  #isWriting = true;
  /** A retry that spans a loss of disks can count twice, because the record of its first attempt is lost too. */
  #isVictimPaused = false;

  constructor(run: Run, plan: MistakesPlan) {
    this.#run = run;
    this.#plan = plan;
    this.#victim = run.system.worlds[0] as World;
    this.#checker = new MistakesChecker(run.system);
    this.violations = this.#checker.violations;
    this.#requests = new Requests(run.random, (message) => this.#checker.fail(message, 'anomaly'));
  }

  get callCount(): number {
    return this.#requests.count;
  }

  async play(): Promise<void> {
    const { system, faults } = this.#run;
    // A new cluster reaches the cluster version 0.9 only while no region is evicted.
    const resume = faults.suspend();
    const setting = { kind: 'set', key: settingKey, value: utf8Encode('real'), consistent: true } as const;
    const isEverywhere = (): boolean =>
      system.worlds.every(
        (world) => checksRestarts(world) && viewsIn(world, settingKey).every((view) => view !== null),
      );
    while ((await this.#requests.write({ world: this.#victim }, settingKey, setting)).kind !== 'answer');
    await this.#await('the first write to replicate', isEverywhere);
    resume();
    for (const world of system.worlds) void this.#keepWriting(world);
    await sleep(system, 2_000);
    for (const mistake of this.#plan.mistakes) await this.#make(mistake);
    this.#isWriting = false;
  }

  async finish(): Promise<void> {
    await this.#await('open calls', () => this.#open.size === 0);
    const headers = (): readonly { readonly unmerged?: object | undefined }[] =>
      this.#run.system.machines.flatMap(({ core }) => core?.replicasForTests.map(({ state }) => state.header) ?? []);
    await sleep(this.#run.system, 5_000);
    await this.#await('the regions to merge', () => headers().every(({ unmerged }) => unmerged === undefined));
  }

  verify(): void {
    const [view] = viewsIn(this.#victim, settingKey);
    if (view?.type !== 'register' || view.value.length !== 'real'.length)
      this.#checker.fail(`a default has replaced ${settingKey}`);
    this.#checker.checkTimestamps();
    this.#checker.checkValues(this.#victim);
    if (this.#victimNodes.some(({ core }) => core?.status.olderDisks().setBackAtMs != null))
      this.#run.system.sometimes.saw('region noticed its older disks');
  }

  get #victimNodes(): Machine[] {
    return [...this.#victim.machines.values()];
  }

  async #keepWriting(world: World): Promise<void> {
    const { system, random } = this.#run;
    const { writes } = this.#checker;
    for (; this.#isWriting; await sleep(system, randomInt(random, 0, this.#plan.pauseMsMax))) {
      if (world === this.#victim && this.#isVictimPaused) continue;
      const earlier = writes.length > 0 && randomChance(random, 0.4) ? randomPick(random, writes) : null;
      const isDeletable =
        earlier?.operation.kind === 'set' &&
        earlier.deletion === undefined &&
        viewsIn(world, earlier.key).some(earlier.isIn);
      const write = isDeletable
        ? (earlier.deletion = deletionOf(earlier, world))
        : drawWrite(world, writes.length, random);
      writes.push(write);
      await this.#track(world, this.#send(write));
    }
  }

  async #send(write: Write): Promise<void> {
    const end = await this.#requests.write({ world: write.world }, write.key, write.operation);
    if (end.kind === 'noEffect' || (end.kind === 'answer' && end.answer.kind === 'error')) write.fate = 'refused';
    else if (end.kind === 'answer') write.fate = 'required';
  }

  async #track(world: World, call: Promise<unknown>): Promise<void> {
    const open = { world };
    this.#open.add(open);
    await call;
    this.#open.delete(open);
  }

  async #make(mistake: Mistake): Promise<void> {
    const { system, faults } = this.#run;
    system.trace.line(`fault ${JSON.stringify(mistake)}`);
    const resume = faults.suspend(this.#victim);
    // A region that has started empty is at the floor until it has met the others.
    await this.#await('the region to be whole', () => faults.isWhole(this.#victim) && checksRestarts(this.#victim));
    const disks = backupOf(this.#victim);
    const lagging = this.#victimNodes[2];
    const isOfOneNode = mistake.kind === 'nodeSnapshot' || mistake.kind === 'nodeCopy';
    if (isOfOneNode && lagging !== undefined) this.#victim.crash(lagging, true);
    const healBefore = this.#cut(mistake.cutBefore);
    await sleep(system, mistake.lostMs);
    this.#isVictimPaused = true;
    await this.#await('open calls', () => ![...this.#open].some(({ world }) => world === this.#victim));
    healBefore();
    const heal = this.#cut(mistake.cutAfter);
    await this.#strike(mistake, disks);
    this.#isVictimPaused = false;
    if (!isOfOneNode) resume();
    await sleep(system, mistake.afterMs);
    await this.#repair(mistake);
    if (isOfOneNode) resume();
    heal();
    await sleep(system, randomInt(this.#run.random, 0, 5_000));
  }

  async #strike({ kind, direction }: Mistake, disks: Disks): Promise<void> {
    const { faults, random } = this.#run;
    const [victim, nodes] = [this.#victim, this.#victimNodes];
    const one = randomPick(random, nodes);
    switch (kind) {
      case 'snapshot':
      case 'copy':
        this.#checker.lose(victim);
        this.#putBack(disks, { copies: kind === 'copy' ? nodes : [], starting: nodes });
        return kind === 'copy' ? this.#takeFromCopy() : undefined;
      case 'nodeSnapshot':
      case 'nodeCopy': {
        // Only n1 has the latest writes, and it stays down while n2 and the lagging n3 could elect a leader.
        const [intact, older] = nodes as [Machine, Machine];
        if (kind === 'nodeSnapshot') this.#checker.lose(victim);
        else for (const write of this.#checker.writes) if (isPendingIn(victim, write)) write.fate = 'possible';
        for (const node of nodes) victim.crash(node, true);
        const current = new Map(nodes.map((node) => [node, (node === older && disks.get(node)) || recordsOf(node)]));
        if (kind === 'nodeSnapshot') current.set(intact, []);
        return this.#putBack(current, { copies: kind === 'nodeCopy' ? [older] : [], starting: nodes.slice(1) });
      }
      case 'empty':
        this.#checker.lose(victim);
        this.#checker.hasForfeitedShares = true;
        loseDisks(victim, null);
        for (const node of nodes) victim.start(node);
        return this.#createDefault();
      case 'nodeEmpty':
        await this.#await('the region to be whole', () => faults.isWhole(victim));
        for (const write of this.#checker.writes) if (isPendingIn(victim, write)) write.fate = 'possible';
        return new Promise((resolve) => faults.rebuild(one, resolve));
      case 'clock':
      case 'nodeClock':
        for (const node of kind === 'clock' ? nodes : [one]) node.clock.jump(direction * yearMs);
        if (randomChance(random, 0.3)) return;
        for (const node of nodes) victim.crash(node, true);
        for (const node of nodes) victim.start(node);
    }
  }

  async #repair({ kind }: Mistake): Promise<void> {
    const [intact] = this.#victimNodes as [Machine];
    this.#checker.checkTimestamps();
    for (const node of this.#victimNodes) node.clock.correct();
    if (kind === 'nodeCopy') this.#victim.start(intact);
    // The majority has continued without the writes of this node, which would stand aside.
    if (kind === 'nodeSnapshot') await new Promise<void>((resolve) => this.#run.faults.rebuild(intact, resolve));
  }

  #putBack(disks: Disks, { copies, starting }: { readonly copies: Machine[]; readonly starting: Machine[] }): void {
    this.#victim.putBack(disks, { position: 0, ledger: [] });
    for (const node of copies) node.copyCount++;
    for (const node of starting) this.#victim.start(node);
  }

  /** No region has confirmed the copy if all are cut off. */
  async #takeFromCopy(): Promise<void> {
    const { links, worlds, sometimes } = this.#run.system;
    const stock = this.#checker.writes.find(({ key }) => key.includes('boundedCounter'))?.key;
    if (stock === undefined || worlds.slice(1).some(({ region }) => links?.works(this.#victim.region, region))) return;
    const change = { type: 'boundedCounter', action: 'take', amount: 1 } as const;
    const end = await this.#requests.write({ world: this.#victim }, stock, {
      kind: 'update',
      key: stock,
      change,
      consistent: true,
    });
    if (end.kind === 'answer' && end.answer.kind === 'key' && end.answer.valid)
      this.#checker.fail(`a copy has taken from ${stock}`);
    else sometimes.saw('copy withheld its share');
  }

  /** What an application does at its start: it reads a setting, and creates it if it is absent. */
  async #createDefault(): Promise<void> {
    const { system, random } = this.#run;
    const fleet = new Fleet(system);
    try {
      const { db } = await fleet.connect(this.#victim, random, { failover: false });
      const options = { timeoutMs: 1_000 };
      const calls = [
        db.get(settingKey, options),
        db.swap(settingKey, 'default', null, { ...options, scope: 'region' }),
      ];
      const [read] = await Promise.allSettled(calls);
      if (read?.status === 'fulfilled' && read.value.value === null)
        this.#checker.fail(`a consistent read in the empty region reports ${settingKey} as absent`);
      if (
        read?.status === 'rejected' &&
        read.reason instanceof SkerryError &&
        read.reason.message.includes('declare-first')
      )
        system.sometimes.saw('empty region refused to guess');
    } finally {
      fleet.close();
    }
  }

  #cut(indexes: readonly number[]): () => void {
    const { links, worlds } = this.#run.system;
    const regions = indexes.map((index) => worlds[index]?.region);
    const pairs =
      links?.pairs.filter((pair) => pair.includes(this.#victim.region) && pair.some((one) => regions.includes(one))) ??
      [];
    for (const pair of pairs) links?.cut(...pair);
    return () => {
      for (const pair of pairs) links?.heal(...pair);
    };
  }

  async #await(what: string, isDone: () => boolean): Promise<void> {
    if (!(await until(this.#run.system, isDone, waitMsMax)))
      throw new Error(`no end of the wait for ${what} after ${waitMsMax} ms`);
  }
}

/** A quorum-less write that is not promoted yet may be only on the disk that is lost. */
function isPendingIn(world: World, write: Write): boolean {
  const isQuorumless = 'consistent' in write.operation && !write.operation.consistent;
  return (
    write.world === world && write.fate === 'required' && isQuorumless && !viewsIn(world, write.key).some(write.isIn)
  );
}
