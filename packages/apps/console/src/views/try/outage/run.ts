import type { Client } from '@skerry/client';
import { listText } from '@skerry/diagnosis';
import { election } from '@skerry/recipes';
import type { Chaos } from '../../../io/chaos.ts';
import type { Databases } from '../../../io/databases.ts';
import { Store } from '../../../io/store.ts';
import { whyOf } from '../../../parts/asked.ts';

export const electionTtlMs = 3_000;
const electionName = 'console/outage';
const firstLeaderMsMax = 20_000;

export interface Write {
  readonly key: string;
  readonly value: string;
  readonly isMajority: boolean;
  readonly isAfterCut: boolean;
  /** The result that the application received. */
  readonly result: string;
  readonly isAcknowledged: boolean;
}

/** One candidate's time as the leader. */
export interface Term {
  readonly region: string;
  readonly token: string;
  /** The time from the kill to this election. Null if the term began before the kill or after the restart. */
  readonly afterKillMs: number | null;
  readonly state: 'leader' | 'killed' | 'ended';
}

export interface OutageState {
  readonly phase: 'ready' | 'electing' | 'running' | 'killing' | 'killed';
  /** The region that is killed. */
  readonly region: string;
  readonly writes: readonly Write[];
  readonly terms: readonly Term[];
  readonly problem: string | null;
}

/** The steps of the demonstration "Datacenter outage". Each region gets one client, which stands for an application there. */
export class OutageRun {
  readonly state: Store<OutageState> = new Store<OutageState>({
    phase: 'ready',
    region: '',
    writes: [],
    terms: [],
    problem: null,
  });
  readonly #databases: Databases;
  readonly #chaos: Chaos;
  readonly #applications = new Map<string, Client>();
  #killedAtMs: number | null = null;

  constructor(databases: Databases, chaos: Chaos) {
    this.#databases = databases;
    this.#chaos = chaos;
  }

  /** Makes the candidate of `region` the leader, starts the other candidates, and writes while the links work. */
  async start(region: string, others: readonly string[]): Promise<void> {
    this.#closeApplications();
    this.#update({ phase: 'electing', region, writes: [], terms: [], problem: null });
    try {
      for (const name of [region, ...others]) this.#applications.set(name, await this.#databases.openApplication(name));
      await this.#campaign(region, AbortSignal.timeout(firstLeaderMsMax));
      for (const name of others) this.#keepCampaigning(name);
      await this.#writeBoth(false);
      this.#update({ phase: 'running' });
    } catch (error) {
      this.#closeApplications();
      this.#update({ phase: 'ready', problem: `The demonstration could not start: ${whyOf(error)}` });
    }
  }

  /** Cuts the region's links, writes, and kills its nodes together with its application. */
  async kill(): Promise<void> {
    const { region } = this.state.value;
    this.#update({ phase: 'killing', problem: null });
    try {
      await this.#chaos.cutRegion(region);
      await this.#writeBoth(true);
      this.#killedAtMs = performance.now();
      // Closing the client does not resign the leadership, so it behaves like a crash.
      this.#closeApplication(region, 'killed');
      await this.#chaos.killRegion(region);
    } catch (error) {
      this.#update({ problem: `${region} could not be killed: ${whyOf(error)}` });
    }
    this.#update({ phase: 'killed' });
  }

  /** Ends the election, heals the links, and starts every node of the region that is not running. */
  async restart(region: string): Promise<void> {
    this.#closeApplications();
    this.#update({ phase: 'ready', problem: null });
    await this.#chaos
      .restoreRegion(region)
      .catch((error: unknown) => this.#update({ problem: `${region} could not be restarted: ${whyOf(error)}` }));
  }

  /** Resolves when the candidate leads. If it loses the leadership, it campaigns again. */
  async #campaign(region: string, signal?: AbortSignal): Promise<void> {
    const db = this.#applications.get(region);
    if (db === undefined) return;
    const isClosed = (): boolean => this.#applications.get(region) !== db;
    const hold = await election(db, electionName, region, { scope: 'global' })
      .campaign({ ttlMs: electionTtlMs, ...(signal === undefined ? {} : { signal }) })
      .catch((error: unknown) => {
        if (isClosed()) return null;
        throw signal?.aborted === true ? new Error('no majority of the voting regions elected a leader') : error;
      });
    if (hold === null || isClosed()) return;
    const afterKillMs = this.#killedAtMs === null ? null : performance.now() - this.#killedAtMs;
    this.#update({ terms: [...this.state.value.terms, { region, token: hold.token, afterKillMs, state: 'leader' }] });
    hold.lost.addEventListener('abort', () => {
      if (isClosed()) return;
      this.#endTerm(region, 'ended');
      this.#keepCampaigning(region);
    });
  }

  #keepCampaigning(region: string): void {
    this.#campaign(region).catch((error: unknown) =>
      this.#update({ problem: `The candidate in ${region} failed: ${whyOf(error)}` }),
    );
  }

  async #writeBoth(isAfterCut: boolean): Promise<void> {
    const db = this.#applications.get(this.state.value.region);
    if (db === undefined) return;
    for (const isMajority of [false, true]) {
      const key = `console/outage/${isAfterCut ? 'after' : 'before'}-cut/${isMajority ? 'majority' : 'plain'}`;
      const value = new Date().toISOString();
      const timeoutMs = isAfterCut && isMajority ? 1_500 : 10_000;
      const options = { blocking: false, timeoutMs, ...(isMajority ? { regions: 'majority' as const } : {}) };
      const { valid, replicatedTo } = await db.set(key, value, options);
      const acknowledged = replicatedTo === undefined ? 'acknowledged' : `acknowledged by ${listText(replicatedTo)}`;
      const result = valid ? acknowledged : 'not acknowledged: timed out';
      this.#update({
        writes: [...this.state.value.writes, { key, value, isMajority, isAfterCut, result, isAcknowledged: valid }],
      });
    }
  }

  #closeApplications(): void {
    this.#killedAtMs = null;
    for (const region of this.#applications.keys()) this.#closeApplication(region, 'ended');
  }

  #closeApplication(region: string, state: Term['state']): void {
    const db = this.#applications.get(region);
    this.#applications.delete(region);
    void db?.close({ force: true });
    this.#endTerm(region, state);
  }

  #endTerm(region: string, state: Term['state']): void {
    const terms = this.state.value.terms.map((term) =>
      term.region === region && term.state === 'leader' ? { ...term, state } : term,
    );
    this.#update({ terms });
  }

  #update(change: Partial<OutageState>): void {
    this.state.set({ ...this.state.value, ...change });
  }
}
