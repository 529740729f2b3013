import { SkerryError, type CallOptions } from '@skerry/client';
import { timeOfVersion } from '@skerry/delivery-records';
import type { PlanRule } from '../../plan-types.ts';
import { coverText, findFreeze, minRolloutMsOf, readRules, rulesOn } from '../../rules.ts';
import { requireFixedStages } from '../decisions/fixed-stages.ts';
import { Stop } from '../ending/endings.ts';
import type { StartRecord } from '../records/formats.ts';
import type { RolloutRecords } from '../records/records.ts';
import { sleep, type RolloutStore } from '../records/store.ts';

/** Follows the protections and freezes of a candidate. A node refuses only its start and its promotion, and not its stages (I31). */
export class RuleWatch {
  readonly #store: RolloutStore;
  readonly #start: StartRecord;
  readonly #stop = new AbortController();

  constructor(store: RolloutStore, start: StartRecord) {
    this.#store = store;
    this.#start = start;
  }

  /** Throws {@link Stop} if a freeze is in force. */
  async requireUnfrozen(options: CallOptions = this.#store.options): Promise<readonly PlanRule[]> {
    const store = this.#store;
    const rules = await readCandidateRules(store, this.#start, options);
    const freeze = findFreeze(rules, store.attribution().timeMs);
    if (freeze !== null) throw new Stop({ code: 'frozen', reason: coverText(freeze) });
    return rules;
  }

  /** Like {@link requireUnfrozen}, and refuses a rollout that lacks the fixed stages: it is older than the rule, or began with a bypass. */
  async requireNextStage(): Promise<void> {
    const remedy = 'Abort this rollout and apply the change again, or resume it with --bypass REASON';
    requireFixedStages(await this.requireUnfrozen(), this.#start, remedy);
  }

  /**
   * How much longer the rollout must last before its promotion. `records` must follow a fresh probe, whose version gives the store's time.
   * It throws {@link Stop} if a freeze is in force.
   */
  async remainingMs(records: RolloutRecords): Promise<number> {
    const minRolloutMs = minRolloutMsOf(await this.requireUnfrozen());
    const timeOf = (key: string): number => timeOfVersion(records.version(key) ?? '');
    const ageMs = timeOf(records.keys.probe) - timeOf(records.keys.start(this.#start.id));
    return minRolloutMs - Math.max(0, ageMs);
  }

  /** Polls until {@link stop}, so that a freeze ends a long stage too. It passes on the {@link Stop}, and any error that is not the cluster's. */
  async poll(onStop: (error: Error) => void): Promise<void> {
    const { db, waits } = this.#store;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await sleep(db, waits.ruleCheckMs, signal);
        await this.requireUnfrozen({ blocking: false, timeoutMs: waits.regionMs, signal });
      } catch (error) {
        // The controller's own calls run into the same failures, and report them.
        if (!(error instanceof SkerryError)) return onStop(error as Error);
      }
    }
  }

  stop(): void {
    this.#stop.abort();
  }
}

/** The rules that cover a key of the candidate. With a bypass, none does. */
export async function readCandidateRules(
  { db, options }: RolloutStore,
  { changes }: StartRecord,
  call: CallOptions = options,
): Promise<PlanRule[]> {
  if (options.bypass !== undefined) return [];
  const rules = await readRules(db, { ...call, wallClock: options.wallClock ?? Date.now });
  return rulesOn(
    rules,
    changes.map(({ key }) => key),
  );
}
