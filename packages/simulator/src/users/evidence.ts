import type { Hold } from '@skerry/recipes';
import type { RunViolation } from '../violation.ts';
import { Stock } from './stock.ts';
import type { Reach } from './reach.ts';
import type { User } from './user.ts';

interface Held {
  readonly user: User;
  readonly hold: Hold;
}

/** What must not happen to users of one home: two who hold the same, have created the same, or were given the same record. */
export class Evidence {
  readonly stock: Stock = new Stock();
  readonly violations: RunViolation[] = [];
  readonly #reach: Reach;
  readonly #clock: () => number;
  readonly #holds: Map<string, Held[]> = new Map();
  readonly #creators: Map<string, User> = new Map();
  readonly #records: Map<string, User> = new Map();
  /** By home: additions that were acknowledged, and those nobody knows of. */
  readonly #sums: Map<number, { applied: number; perhaps: number }> = new Map();
  /** So that one cause does not fill the report. */
  readonly #said: Set<string> = new Set();

  constructor(reach: Reach, clock: () => number) {
    this.#reach = reach;
    this.#clock = clock;
  }

  get nowMs(): number {
    return this.#clock();
  }

  /** Records that a region other than the client's home region served a consistent call. */
  away(user: User, what: string, region: string): void {
    if (!this.#reach.wasGone(user.name, user.home))
      this.#say('home', user, `a consistent ${what} was answered by ${region}, and its home was there all the time`);
  }

  added(user: User): void {
    this.#sum(user).applied++;
  }

  addedPerhaps(user: User): void {
    this.#sum(user).perhaps++;
  }

  created(user: User, key: string): void {
    const first = this.#creators.get(key);
    if (first === undefined) this.#creators.set(key, user);
    else if (!this.#mayHaveLeft(first, user)) this.#say('exclusion', user, `created ${key}, and so had ${first.name}`);
  }

  /** Locks never move, so little excuses two holders: an eviction frees the locks of a region that lives, and its holders hear of it. */
  holds(user: User, name: string, hold: Hold): void {
    const others = (this.#holds.get(name) ?? []).filter((other) => other.hold.held);
    const [other] = others;
    if (hold.held && other !== undefined && !this.#reach.wasEvicted(user.home))
      this.#say(
        'exclusion',
        user,
        `holds ${name} with ${hold.token}, and so does ${other.user.name} with ${other.hold.token}`,
      );
    this.#holds.set(name, [...others, { user, hold }]);
  }

  letsGo(name: string, hold: Hold): void {
    this.#holds.set(
      name,
      (this.#holds.get(name) ?? []).filter((held) => held.hold !== hold),
    );
  }

  returned(user: User, records: readonly string[]): void {
    for (const record of records) {
      const name = `${user.home} ${record}`;
      const first = this.#records.get(name);
      if (first !== undefined) this.#say('last log', user, `was given ${record}, and so was ${first.name}`);
      this.#records.set(name, user);
    }
  }

  readLarge(user: User, isWhole: boolean): void {
    if (!isWhole) this.#say('value', user, 'read a large value that nobody wrote');
  }

  /** A call did not know of the one before. */
  forgot(user: User, what: string, met: string | null): void {
    this.#say('order', user, `met ${met ?? 'nothing'} at ${what}`);
  }

  /** What users get to catch is a `SkerryError`, which says what became of the call. */
  rejected(user: User, error: unknown): void {
    this.#say('error', user, `was told by something else than a SkerryError: ${String(error)}`);
  }

  /** `sums`: what the counters came to, by home. */
  finish(users: readonly User[], sums: ReadonlyMap<number, number>): void {
    for (const [home, { applied, perhaps }] of this.#sums) {
      const sum = sums.get(home);
      const own = users.filter((user) => user.home === home);
      const [first] = own;
      if (sum === undefined || first === undefined || own.some((user) => this.#mayHaveLeft(user))) continue;
      if (sum < applied || sum > applied + perhaps)
        this.#say(
          'exclusion',
          first,
          `and its like added ${applied} times 1 (and ${perhaps} perhaps), which came to ${sum}`,
        );
    }
  }

  #mayHaveLeft(...users: readonly User[]): boolean {
    return users.some(({ name, home }) => this.#reach.wasGone(name, home));
  }

  #sum({ home }: User): { applied: number; perhaps: number } {
    const sum = this.#sums.get(home) ?? { applied: 0, perhaps: 0 };
    this.#sums.set(home, sum);
    return sum;
  }

  #say(invariant: string, user: User, what: string): void {
    if (this.#said.has(`${invariant} ${user.name}`)) return;
    this.#said.add(`${invariant} ${user.name}`);
    this.violations.push({
      invariant,
      message: `at ${this.nowMs.toFixed(0)} ms ${user.name} of region ${user.home + 1} ${what}`,
    });
  }
}
