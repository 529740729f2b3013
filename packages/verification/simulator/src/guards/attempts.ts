import { SkerryError, type Client } from '@skerry/client';
import { isAdmitRefusal } from '@skerry/delivery-records';
import type { Fleet } from '../fleet/fleet.ts';

/** What the nodes must do with a write. `either` is for a rule that only some of them know yet. */
type Expectation = 'accept' | 'refuse' | 'either';

export interface Attempt {
  readonly invariant: 'I21' | 'I31';
  readonly what: string;
  readonly expected: Expectation;
  /** A value that only this write has, by which a watch recognizes its effect. */
  readonly value?: string;
}

/** `other` is a failed condition, a timeout, or an error that no guard has caused. */
type Outcome = 'applied' | 'refused' | 'other';

const refusalEvents = { SCHEMA_VIOLATION: 'schema', PROTECTED: 'protection', FROZEN: 'freeze' } as const;

/** Checks the responses to guarded writes, and their effects in every region. */
export class Attempts {
  count = 0;
  readonly #fleet: Fleet;
  /** The values that no region may ever store, each with the violation that it would be. */
  readonly #forbidden = new Map<string, Pick<Attempt, 'what'> & { readonly invariant: string }>();
  /** A region that has stored each value. */
  readonly #stored = new Map<string, string>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  /** `send` resolves with true if the write was applied. */
  async make(attempt: Attempt, send: () => Promise<boolean>): Promise<Outcome> {
    const [fleet, { invariant, what, expected, value }] = [this.#fleet, attempt];
    this.count++;
    fleet.system.trace.line(`guards: ${what} is sent (${expected})`);
    if (expected === 'refuse' && value !== undefined) this.#forbidden.set(value, attempt);
    try {
      if (!(await send())) return 'other';
      if (expected === 'refuse') fleet.violate(invariant, `${what} was accepted`);
      return 'applied';
    } catch (error) {
      if (!(error instanceof SkerryError)) throw error;
      fleet.system.trace.line(`guards: ${what} fails: ${error.message}`);
      if (!isAdmitRefusal(error.code)) return 'other';
      fleet.system.sometimes.saw(`write refused by a ${refusalEvents[error.code as keyof typeof refusalEvents]}`);
      if (expected === 'accept') fleet.violate(invariant, `${what} breaks no rule, but was refused: ${error.message}`);
      if (expected === 'either' && error.definite && value !== undefined)
        this.#forbidden.set(value, { invariant: 'I8', what: `${what}, which was definitely refused` });
      return 'refused';
    }
  }

  /** Records the values that a region stores under the prefix. It never returns. */
  async watch(db: Client, prefix: string): Promise<void> {
    for await (const { events } of db.watch(prefix, { prefix: true, cursor: '' }))
      for (const { value } of events) if (value != null) this.#stored.set(value, db.home);
  }

  /** A write can take effect although its response was an error, or was lost. */
  checkEffects(): void {
    for (const [value, { invariant, what }] of this.#forbidden)
      if (this.#stored.has(value)) this.#fleet.violate(invariant, `${this.#stored.get(value)} has stored ${what}`);
  }
}
