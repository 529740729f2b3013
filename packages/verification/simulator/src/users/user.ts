import type { SeededRandom } from '@skerry/base';
import { SkerryError, type Client, type Response } from '@skerry/client';
import type { KeyValueInput } from '@skerry/checkers';
import type { UserProcess } from '@skerry/testing/internal';
import type { Counts } from '../clients/caller.ts';
import type { Entry, Journal } from '../clients/journal.ts';

/** A consistent call that another region than the user's home has served. */
export interface AwayCall {
  readonly what: string;
  readonly region: string;
  readonly sinceMs: number;
}

/** The state that all users of a run share. */
export interface UserLoad {
  readonly journal: Journal;
  readonly counts: Counts;
  readonly regions: readonly string[];
  /** Called when a region other than the user's home region served a call. */
  readonly onAway: (user: User, call: AwayCall) => void;
  readonly nowMs: () => number;
  /** Called when a call with default options resolved without having done its job (I39). */
  readonly onUndone: (user: User, what: string) => void;
}

/** A response, with the region that sent it. */
type Answered = Response & { readonly region?: string | null | undefined };

/** A real client and its process. It records its calls in the journal for the checkers. */
export class User {
  readonly name: string;
  /** The process of the user's calls in the journal. It changes when the client reports lost writes, which I13 no longer covers. */
  readonly session: { readonly name: string };
  /** The index of the user's home region, whose endpoints it was given. */
  readonly home: number;
  readonly process: UserProcess;
  readonly random: SeededRandom;
  readonly db: Client;
  readonly load: UserLoad;

  constructor(options: Pick<User, 'name' | 'session' | 'home' | 'process' | 'random' | 'db' | 'load'>) {
    this.name = options.name;
    this.session = options.session;
    this.home = options.home;
    this.process = options.process;
    this.random = options.random;
    this.db = options.db;
    this.load = options.load;
  }

  /** Returns a value that is unique within the run. */
  newValue(): string {
    return `v${this.load.counts.nextValue++}`;
  }

  get(key: string, consistent = true): Promise<Response | null> {
    return this.#call({ op: 'get', key }, { consistent, make: () => this.db.get(key, { consistent }) });
  }

  set(key: string, value: string): Promise<Response | null> {
    return this.#call({ op: 'set', key, value }, { consistent: true, make: () => this.db.set(key, value) });
  }

  swap(key: string, newValue: string, oldValue: string | null): Promise<Response | null> {
    return this.#call(
      { op: 'swap', key, newValue, oldValue },
      { consistent: true, make: () => this.db.swap(key, newValue, oldValue) },
    );
  }

  /** Counts `run` as an open call, which the liveness check requires to complete. */
  async during<T>(run: () => Promise<T>): Promise<T> {
    const { counts } = this.load;
    counts.open++;
    try {
      return await run();
    } finally {
      counts.open--;
    }
  }

  /** Makes a call and records it. Returns null if it rejects with a `SkerryError`. */
  #call(
    input: KeyValueInput,
    { consistent, make }: { consistent: boolean; make: () => Promise<Response> },
  ): Promise<Response | null> {
    const { journal, regions, onAway } = this.load;
    return this.during(async () => {
      const before = this.db.connection?.region ?? null;
      const session = this.session.name;
      const sinceMs = this.load.nowMs();
      const entry = journal.invoke(session, input, { consistent, region: -1 });
      try {
        const response: Answered = await make();
        const region = response.region ?? regionOf(this.db, before);
        entry.region = region === null ? -1 : regions.indexOf(region);
        if (response.timeout) this.load.onUndone(this, `got a timeout from ${input.op}`);
        end(journal, entry, session === this.session.name ? response : { ...response, behind: true });
        if (consistent && region !== null && region !== regions[this.home])
          onAway(this, { what: input.op, region, sinceMs });
        return response;
      } catch (error) {
        if (!(error instanceof SkerryError)) throw error;
        if (error.definite && input.op !== 'get') journal.fail(entry);
        return null;
      }
    });
  }
}

/**
 * Returns the region that served a call, for responses that do not report it. Returns null if the client moved
 * meanwhile.
 */
function regionOf(db: Client, before: string | null): string | null {
  const now = db.connection?.region ?? null;
  return now === before ? now : null;
}

function end(journal: Journal, entry: Entry, response: Response): void {
  const { value, outcome, behind } = response;
  const version = response.version ?? undefined;
  if (entry.input.op === 'get') journal.ok(entry, { outcome: 'read', value, version, behind });
  else if (outcome === 'applied') journal.ok(entry, { outcome, version });
  else if (outcome === 'refused') {
    // A refusal that is marked `behind` has no session guarantee, so give it a label of its own.
    if (behind === true) entry.label = `behind in call ${entry.call}`;
    journal.ok(entry, { outcome, current: value, version });
  }
}
