import { randomChance, randomPick, type SeededRandom } from '@skerry/base';
import type { Lease } from '@skerry/client';
import type { Hold } from '@skerry/recipes';
import type { System } from '../system.ts';
import type { Callers } from '../voters/callers.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';
import { ConnectionChecker } from './connection-checker.ts';
import { LateRenewals } from './late-renewals.ts';
import type { LeaseChecker } from './lease-checker.ts';
import { announcementKey, Member, type LockUse } from './member.ts';

const contenderCount = 3;
/** The bandwidth of the last member's link, which is 320 kbit/s. */
const slowBytesPerMs = 40;

interface FleetOptions {
  readonly callers: Callers;
  readonly random: SeededRandom;
  readonly checker: LeaseChecker;
  /** Distinguishes the keys and announcements of successive fleets. */
  readonly name: string;
  readonly memberCount: number;
  /** Each lease has one of these TTLs. */
  readonly ttlsMs: readonly number[];
  readonly lock: LockUse;
  readonly fail: (invariant: string, message: string) => void;
}

/** The real clients of the first region, and the checkers that observe them. */
export class Fleet {
  readonly members: readonly Member[];
  readonly connections: ConnectionChecker;
  readonly #world: World;
  readonly #options: FleetOptions;
  readonly #lateRenewals: LateRenewals;
  #lastHold: Hold | null = null;
  #announcementCount = 0;

  constructor(system: System, options: FleetOptions) {
    const { callers, random, memberCount, ttlsMs, lock, checker, fail } = options;
    const home = system.worlds[0] as World;
    this.#world = home;
    this.#options = options;
    this.#lateRenewals = new LateRenewals(home, random.fork());
    this.connections = callers.doors.watcher = new ConnectionChecker(home, fail);
    this.members = Array.from({ length: memberCount }, (_, at) => {
      const name = `member-${options.name}${at + 1}`;
      const process = new RoamingProcess(system, {
        doors: callers.doors,
        home,
        random: random.fork(),
        delayMs: system.plan.link.delayMs,
        clockRate: 1,
        ...(at === memberCount - 1 && { bytesPerMs: slowBytesPerMs }),
      });
      this.connections.add(process.process, name);
      const own = Array.from({ length: randomChance(random, 0.1) ? 4 : 1 }, () => randomPick(random, ttlsMs));
      return new Member({ name, process, random: random.fork(), checker, ttlsMs: own, lock });
    });
  }

  get heldLeases(): Lease[] {
    return this.members.flatMap(({ leases }) => [...leases.values()].filter(({ held }) => held));
  }

  /** The current hold of the lock, or null if no member has it. */
  get hold(): Hold | null {
    return this.#lastHold?.held === true ? this.#lastHold : null;
  }

  /** The members that lack a lease, or whose watch has not delivered the last announcement. */
  get missing(): Member[] {
    return this.members.filter(
      (one) => !one.isRegistered || one.announcement !== `${this.#options.name}${this.#announcementCount}`,
    );
  }

  start(): void {
    for (const [at, member] of this.members.entries())
      this.#options.callers.spawn(member.run(at < contenderCount ? (hold) => this.#checkHold(member, hold) : null));
  }

  /** Adds callers that renew their leases at the last moment. */
  renewLate(): void {
    this.#lateRenewals.start();
  }

  /** Lets a member write a new value of the key that all members watch. */
  async announce(): Promise<void> {
    const member = this.members[0] as Member;
    const value = `${this.#options.name}${++this.#announcementCount}`;
    while (member.db === null) await member.process.sleep(100);
    await member.db.set(announcementKey, value);
  }

  async stop(): Promise<void> {
    this.#lateRenewals.stop();
    this.connections.stop();
    for (const member of this.members) await member.stop();
  }

  #checkHold({ name }: Member, hold: Hold): void {
    const last = this.#lastHold;
    // The response that grants the lock may arrive after its lease has ended.
    if (!hold.held) return;
    this.#lastHold = hold;
    this.#world.sometimes.saw('regional lock acquired under load');
    if (last === null || ((!last.held || this.#options.checker.mayLoseKeys) && last.token < hold.token)) return;
    const state = last.held ? 'is still held' : 'came before it';
    this.#options.fail('lock', `${name} has the lock with token ${hold.token}, but token ${last.token} ${state}`);
  }
}
