import { election, type Hold } from '@skerry/recipes';
import { majority, type Application } from './application.ts';

export interface Term {
  readonly region: string;
  readonly hold: Hold;
  readonly electedMs: number;
  /** When `lost` fired. */
  lostMs: number | null;
}

/** A global election among the applications. The leader hands out the numbers of a sequence. */
export class Leadership {
  readonly terms: Term[] = [];
  readonly numbers: Map<number, Term> = new Map();
  readonly violations: string[] = [];
  readonly ttlMs: number;

  constructor(ttlMs: number) {
    this.ttlMs = ttlMs;
  }

  /** The application campaigns until it stops, also after it has lost a term. */
  campaign(application: Application): void {
    const { region, db, stopped } = application;
    const scheduler = election(db, 'scheduler', region, { scope: 'global' });
    application.repeat(async () => {
      const term = this.#begin(region, await scheduler.campaign({ ttlMs: this.ttlMs, signal: stopped }));
      while (term.hold.held && !stopped.aborted) await this.#handOut(application, term);
    });
  }

  #begin(region: string, hold: Hold): Term {
    const term: Term = { region, hold, electedMs: performance.now(), lostMs: null };
    hold.lost.addEventListener('abort', () => (term.lostMs = performance.now()));
    for (const earlier of this.terms) {
      if (earlier.hold.held) this.violations.push(`I20: ${region} was elected while ${earlier.region} still led`);
      if (hold.token <= earlier.hold.token)
        this.violations.push(`I20: the token ${hold.token} of ${region} does not exceed ${earlier.hold.token}`);
    }
    this.terms.push(term);
    return term;
  }

  async #handOut({ db }: Application, term: Term): Promise<void> {
    const options = { ...majority, blocking: false };
    const last = await db.get('sequence', options);
    const number = Number(last.value) + 1;
    if (!last.valid || !term.hold.held || !(await db.swap('sequence', String(number), last.value, options)).valid)
      return;
    // A number counts only if the leader still leads when the write is acknowledged.
    if (!term.hold.held) return;
    const earlier = this.numbers.get(number);
    if (earlier !== undefined) this.violations.push(`${earlier.region} and ${term.region} both handed out ${number}`);
    this.numbers.set(number, term);
  }
}
