import type { Halted } from '@skerry/replica';
import { textOf } from '../clients/caller.ts';
import { sleep } from '../framework/time.ts';
import { ignoreRejected } from '../voters/callers.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';
import { isApplied, isError, setOf, type Incident } from './incident.ts';
import type { HaltsPlan } from './plan.ts';
import { holdersOf, storedText, type Holder } from './replicas.ts';

/** The value whose write throws. */
export const poison = 'poison';
const lookEveryMs = 50;

export interface HaltKeys {
  readonly bad: string;
  /** A transaction writes this key just before the bad one. */
  readonly companion: string;
  /** A key in the partition of the bad one. */
  readonly beside: string;
  /** A key in another partition, if there are several. */
  readonly elsewhere: string;
}

interface BadWrite {
  readonly keys: HaltKeys;
  readonly writer: World;
  readonly write: HaltsPlan['write'];
}

function haltedIn(world: World, key: string): Holder[] {
  return holdersOf(world, key).filter(({ replica }) => replica.outOfService?.kind === 'halted');
}

export function isMajorityHalted(world: World, key: string): boolean {
  const voters = holdersOf(world, key)[0]?.replica.config.voters ?? [];
  return 2 * haltedIn(world, key).filter(({ machine }) => voters.includes(machine.name)).length > voters.length;
}

/** Checks what a halted replica holds, reports and serves (I35). `Alarms` checks that nothing else halts. */
export class HaltChecks {
  hasHaltedMajority = false;
  readonly #incident: Incident;
  readonly #bad: BadWrite;
  /** The reports that have been checked. Each halt makes a new one. */
  readonly #checked: WeakSet<Halted> = new WeakSet();

  constructor(incident: Incident, bad: BadWrite) {
    this.#incident = incident;
    this.#bad = bad;
  }

  /** Examines each replica that halts during this time. These checks hold under all faults. */
  async watchFor(ms: number): Promise<void> {
    const { system } = this.#incident;
    for (const endMs = system.queue.nowMs + ms; system.queue.nowMs < endMs; await sleep(system, lookEveryMs))
      for (const world of system.worlds)
        for (const holder of haltedIn(world, this.#bad.keys.bad)) this.#examine(holder);
  }

  /** Makes calls at one of the region's halted nodes. */
  async checkService(world: World): Promise<void> {
    const [incident, { bad, beside, elsewhere }] = [this.#incident, this.#bad.keys];
    const { sometimes } = incident.system;
    const [holder] = haltedIn(world, bad);
    if (holder === undefined) return;
    const { machine, replica } = holder;
    // A snapshot can repair a replica, and the write can still reach a further one.
    const isStopped = isMajorityHalted(world, bad);
    const common = {
      machine,
      applies: () => replica.outOfService !== null && isMajorityHalted(world, bad) === isStopped,
    };
    await this.#checkLocalRead(holder, common.applies);
    const isAccepted = await incident.expect({
      ...common,
      what: 'a node with a halted replica accepts quorum-less writes',
      operation: setOf(beside, 'pending', false),
      isRight: (answer) => (answer?.kind === 'key' && answer.valid) || isError(answer, 'PENDING_FULL'),
    });
    if (isAccepted) sometimes.saw('halted replica served local calls');
    const isRight = await incident.expect({
      ...common,
      what: isStopped ? 'a halted majority refuses new writes with NO_LEADER' : 'a halted minority costs nothing',
      operation: setOf(beside, 'consistent'),
      isRight: (answer) => (isStopped ? isError(answer, 'NO_LEADER') : isApplied(answer)),
    });
    if (isRight) sometimes.saw(isStopped ? 'halted majority refused a write' : 'halted minority cost nothing');
    this.hasHaltedMajority ||= isStopped;
    const isElsewhere = (): boolean => haltedIn(world, elsewhere).length === 0;
    const isServed = await incident.expect({
      machine,
      what: 'only one partition halts',
      operation: setOf(elsewhere, 'consistent'),
      isRight: isApplied,
      applies: isElsewhere,
    });
    if (isServed) sometimes.saw('other partition served during a halt');
  }

  /** A real client keeps writing to the halted partition for `ms`. It would carry the bad write to the next region. */
  async checkFailover(world: World, ms: number): Promise<void> {
    const incident = this.#incident;
    const { system, random } = incident;
    if (system.worlds.length === 1) return;
    const paths = { doors: system.listeners, home: world, delayMs: system.plan.link.delayMs, clockRate: 1 };
    const process = new RoamingProcess(system, { ...paths, random: random.fork() });
    const db = await process.connect({ connectTimeoutMs: ms }).catch(ignoreRejected);
    const call = { blocking: false, timeoutMs: ms };
    const response = await db?.set(this.#bad.keys.beside, 'of a client', call).catch(ignoreRejected);
    const region = response?.region ?? db?.connection?.region ?? world.region;
    await db?.close({ force: true });
    if (!incident.isSteady(world) || !isMajorityHalted(world, this.#bad.keys.bad)) return;
    if (db === undefined) incident.fail(`a client cannot connect to ${world.region}, which has a halted partition`);
    else if (region !== world.region) incident.fail(`a client has failed over from ${world.region} to ${region}`);
    else system.sometimes.saw('client stayed in a halted region');
  }

  async #checkLocalRead({ machine }: Holder, applies: () => boolean): Promise<void> {
    const [incident, { keys, write }] = [this.#incident, this.#bad];
    const world = incident.system.world(machine.region);
    // A replica in service may have applied the write, and a node shows its own pending writes.
    const hasNoCopy = (): boolean =>
      write !== 'quorumless' && holdersOf(world, keys.bad).every((one) => storedText(one, keys.bad) !== poison);
    await incident.expect({
      machine,
      applies,
      what: 'a node with a halted replica serves local reads, and marks them as behind if the majority is halted',
      operation: { kind: 'get', key: keys.bad, consistent: false },
      isRight: (answer) => {
        if (answer?.kind !== 'key' || answer.timeout) return false;
        if (textOf(answer.value) === poison && incident.isSteady(world) && hasNoCopy())
          incident.fail(`a local read at ${machine.label} shows a write that no replica has applied`);
        return answer.behind === true || !isMajorityHalted(world, keys.bad);
      },
    });
  }

  #examine(holder: Holder): void {
    const [incident, { keys, writer, write }] = [this.#incident, this.#bad];
    const { machine, replica } = holder;
    const report = replica.outOfService;
    if (report?.kind !== 'halted' || this.#checked.has(report)) return;
    this.#checked.add(report);
    const { shared, sometimes } = incident.system;
    const strike = shared.alarms.strikeOf(machine, { ...report, partition: replica.id });
    if (strike === null) return;
    const fail = (problem: string): void => incident.fail(`${machine.label} ${problem}: ${JSON.stringify(report)}`);
    if (replica.state.applied !== report.index - 1) fail(`has halted at index ${replica.state.applied}`);
    // Anti-entropy can bring the parts of a transaction separately.
    const isWhole = write === 'txn' && machine.region === writer.region && strike.origin !== null;
    for (const key of isWhole ? [keys.bad, keys.companion] : [keys.bad])
      if (storedText(holder, key) === poison) fail(`holds ${key} of a half-applied entry`);
    if (!report.keys.includes(keys.bad)) fail(`does not name ${keys.bad}`);
    if (strike.origin !== null && !report.origins.some((one) => one === strike.origin))
      fail(`does not name ${strike.origin} as the origin`);
    if (JSON.stringify(report).includes(poison)) fail('reports a value');
    sometimes.saw('replica halted');
    if (strike.origin !== machine.region) sometimes.saw('replica halted by a write of another region');
    if (write === 'spanningTxn' && !replica.state.owns(keys.companion))
      sometimes.saw('replica halted in a cross-partition transaction');
  }
}
