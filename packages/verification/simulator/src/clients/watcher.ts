import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Answer, RequestHandle, WatchAnswer, WatchEvent } from '@skerry/replica';
import type { World } from '../world.ts';

/** One delivery of a watch: a complete snapshot, or the changes of one response. */
export interface Delivery {
  /** The cursor before the changes, or null if the events are a snapshot. */
  readonly from: string | null;
  readonly to: string;
  readonly events: readonly WatchEvent[];
  /** The true time of its arrival. */
  readonly atMs: number;
}

/**
 * Maintains a copy of one key or of a prefix in a region through a watch. It reads pages slowly, and resumes on a
 * random node whenever its connection is lost, and also at random times. Sometimes it requests a new snapshot.
 */
export class Watcher {
  readonly world: World;
  /** The watched key, or null for all keys under {@link prefix}. */
  readonly key: string | null;
  readonly prefix: string;
  readonly deliveries: Delivery[] = [];
  /** Responses that no watch should get. */
  readonly unexpected: Answer[] = [];
  readonly copy: Map<string, WatchEvent> = new Map();
  readonly #random: SeededRandom;
  #cursor = '';
  /** The events received so far of a snapshot that arrives in pages. */
  #pages: WatchEvent[] | null = null;
  #connection = 0;
  #handle: RequestHandle | null = null;
  #restores = 0;
  #isFinishing = false;

  constructor(world: World, random: SeededRandom, prefix = '') {
    this.world = world;
    this.#random = random;
    this.prefix = prefix;
    this.key = prefix === '' && randomChance(random, 0.2) ? 'k1' : null;
    this.#connect();
  }

  /**
   * Reconnects one last time, because a fault may have dropped a response. After that, the watcher neither reconnects
   * at random nor requests new snapshots, which could hide a stuck or wrong watch.
   */
  finish(): void {
    this.#isFinishing = true;
    this.#connect();
  }

  stop(): void {
    this.#connection++;
    if (this.#handle !== null) this.world.cancel(this.#handle);
  }

  #connect(): void {
    this.stop();
    const { world } = this;
    const random = this.#random;
    const connection = this.#connection;
    this.#pages = null;
    // Nodes that are restored without `--restored` cannot know that log indices are reused.
    const isLost = this.#restores !== world.untoldRestores;
    if (isLost || (!this.#isFinishing && randomChance(random, 0.3))) this.#cursor = '';
    this.#restores = world.untoldRestores;
    const machine = world.machine(randomPick(random, [...world.members]));
    const again = (): void => {
      if (connection !== this.#connection) return;
      this.#connection++;
      world.queue.after(randomInt(random, 5, 200), () => {
        if (connection + 1 === this.#connection) this.#connect();
      });
    };
    const ready = (): void => world.ready(handle);
    const operation = {
      kind: 'watch',
      key: this.key ?? this.prefix,
      prefix: this.key === null,
      cursor: this.#cursor,
    } as const;
    const handle = world.request(
      machine.name,
      { operation, timeoutMs: null },
      {
        onAnswer: (answer) => {
          if (connection !== this.#connection) return;
          if (answer.kind !== 'watch') {
            const isUsual = answer.kind === 'error' && (answer.code === 'OVERLOADED' || this.#pages !== null);
            if (!isUsual) this.unexpected.push(answer);
            return again();
          }
          this.#take(answer);
          if (answer.reset === 'more' || 'more' in answer) world.queue.after(randomPick(random, [0, 5, 60]), ready);
        },
        onLost: again,
      },
    );
    this.#handle = handle;
    if (!this.#isFinishing) world.queue.after(randomInt(random, 300, 4_000), again);
  }

  #take(answer: WatchAnswer): void {
    const { reset, cursor } = answer;
    if (reset === undefined && this.#pages !== null) this.unexpected.push(answer);
    if (reset !== undefined && this.#pages !== null) this.world.sometimes.saw('watch state sent in pages');
    const events = [...(this.#pages ?? []), ...answer.events];
    this.#pages = reset === 'more' ? events : null;
    if (reset === 'more') return;
    if (reset === 'last') this.copy.clear();
    for (const event of events) {
      if (event.value === null && event.view === undefined) this.copy.delete(event.key);
      else this.copy.set(event.key, event);
    }
    this.deliveries.push({
      from: reset === 'last' ? null : this.#cursor,
      to: cursor,
      events,
      atMs: this.world.queue.nowMs,
    });
    this.#cursor = cursor;
  }
}
