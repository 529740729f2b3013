import { equalBytes, utf8Encode } from '@skerry/base';
import {
  encodeRuleLogEntry,
  isRuleLogMarker,
  ruleLogEntriesMax,
  ruleLogKey,
  ruleLogMarkerKey,
  ruleLogSection,
  safeguardChanges,
  safeguardLabel,
  safeguardsIn,
} from '@skerry/delivery-records';
import type { ClientRequest, Effects, NodeAnswer, RequestHandle } from '@skerry/replica';
import type { RuleChange } from '../../callers/records.ts';
import type { FedChange } from '../../policies/feed.ts';
import type { Log } from '../../runtime/log.ts';
import { pause } from '../../runtime/runtime.ts';
import { branchesOf, changesSchemas } from '../checks/record-access/schema-changes.ts';
import { RecordStore, type RecordStoreOptions } from '../purge/record-store.ts';

export interface RuleLogOptions extends RecordStoreOptions {
  readonly log: Log;
}

/** A request of this node's clients that changes safeguards, and whose changes have not arrived in the feed. */
interface ExpectedWrite {
  changes: readonly RuleChange[];
  readonly author: string | null;
  /** True for a transaction that has steps for the case that its conditions fail. */
  readonly hasElse: boolean;
  /** When to stop waiting, on the monotonic clock. */
  untilMs: number;
}

/** How long the feed may lag behind a response. A write that repeats the stored value never arrives in it. */
const appliedWaitMs = 10_000;
/** How long a write may take effect after its caller has timed out or gone. */
const undecidedWaitMs = 600_000;
const expectedMax = 10_000;
const retry = { attemptsMax: 10, delayMsMin: 250, delayMsMax: 30_000 };
const droppedPerWriteMax = 16;

/**
 * Stores the entries of the rule log. The request has the author, and the node's feed of rules has the replaced value and shows that
 * the write was applied. The response would not do, because a write can wait for other regions or outlive its caller.
 */
export class RuleLogWriter {
  readonly #options: RuleLogOptions;
  readonly #store: RecordStore;
  readonly #expected = new Map<RequestHandle, ExpectedWrite>();
  #isStopped = false;

  constructor(options: RuleLogOptions) {
    this.#options = options;
    this.#store = new RecordStore(options);
  }

  stop(): void {
    this.#isStopped = true;
    this.#expected.clear();
  }

  /** Call this for each request that goes to the core. */
  onRequest(handle: RequestHandle, { operation, author }: ClientRequest): void {
    const isSingle = operation.kind === 'set' || operation.kind === 'delete';
    if (isSingle ? safeguardLabel(operation.key) === null : !changesSchemas(operation)) return;
    const changes = branchesOf(operation)
      .flat()
      .filter(({ kind, key }) => (kind === 'set' || kind === 'delete') && safeguardLabel(key) !== null)
      .map((step) => ({ key: step.key, value: step.kind === 'set' ? step.value : null }));
    this.#dropOld();
    const hasElse = operation.kind === 'txn' && operation.otherwise.length > 0;
    if (changes.length > 0) this.#expected.set(handle, { changes, author: author ?? null, hasElse, untilMs: Infinity });
  }

  onCancel(handle: RequestHandle): void {
    if (this.#expected.size > 0) this.#waitFor(handle, undecidedWaitMs);
  }

  onAnswers(answers: Effects['answers']): void {
    if (this.#expected.size === 0) return;
    for (const { handle, answer } of answers) {
      const expected = this.#expected.get(handle);
      if (expected !== undefined) this.#waitFor(handle, waitMsAfter(answer, expected));
    }
    this.#dropOld();
  }

  /** Call this for each change in a feed of rules. */
  onChange(change: FedChange): void {
    this.#dropOld();
    const isSame = ({ key, value }: RuleChange): boolean =>
      key === change.key &&
      (value === null || change.value === null ? value === change.value : equalBytes(value, change.value));
    // An earlier request for the same value has changed nothing, or was repeated by this one.
    const found = [...this.#expected.values()].filter(({ changes }) => changes.some(isSame));
    for (const expected of found) expected.changes = expected.changes.filter((one) => !isSame(one));
    const writer = found.at(-1);
    if (writer !== undefined) void this.#record(change, writer.author);
  }

  #waitFor(handle: RequestHandle, waitMs: number): void {
    const expected = this.#expected.get(handle);
    if (expected !== undefined) expected.untilMs = this.#options.runtime.nowMs() + waitMs;
  }

  #dropOld(): void {
    const nowMs = this.#options.runtime.nowMs();
    for (const [handle, { changes, untilMs }] of this.#expected)
      if (changes.length === 0 || untilMs <= nowMs || this.#expected.size > expectedMax) this.#expected.delete(handle);
  }

  async #record({ key, previous, value, version }: FedChange, author: string | null): Promise<void> {
    const { region, runtime, log } = this.#options;
    const changes = safeguardChanges(safeguardsIn(key, previous), safeguardsIn(key, value));
    if (changes.length === 0) return;
    const entry = {
      key: ruleLogKey(key, version ?? Math.floor(runtime.wallMs()).toString(16).padStart(12, '0')),
      value: encodeRuleLogEntry({ author, region, changes }),
    };
    for (let attempt = 1; !this.#isStopped; attempt++) {
      try {
        await this.#store.write([{ kind: 'set', ...entry }]);
        return await this.#trim(ruleLogSection(key));
      } catch (error) {
        const next = attempt < retry.attemptsMax ? 'retrying' : 'skerry changes may omit it';
        log.warn(
          { rule: safeguardLabel(key) },
          `cannot record a change of a rule: ${(error as Error).message}; ${next}`,
        );
        if (attempt === retry.attemptsMax) return;
      }
      await pause(Math.min(retry.delayMsMin * 2 ** attempt, retry.delayMsMax), runtime);
    }
  }

  async #trim(section: string): Promise<void> {
    const keys = (await this.#store.keys(section)).filter((key) => !isRuleLogMarker(key));
    const dropped = keys.slice(0, -ruleLogEntriesMax).slice(0, droppedPerWriteMax);
    const newest = dropped.at(-1);
    if (newest === undefined) return;
    await this.#store.write([
      { kind: 'set', key: ruleLogMarkerKey(section), value: utf8Encode(newest) },
      ...dropped.map((key) => ({ kind: 'delete', key }) as const),
    ]);
  }
}

/** How long the changes of a request can still arrive after this response. */
function waitMsAfter(answer: NodeAnswer, { hasElse }: ExpectedWrite): number {
  if ('ticket' in answer) return undecidedWaitMs;
  const isApplied =
    answer.kind === 'txn' ? answer.succeeded || hasElse : answer.kind === 'key' && answer.outcome === 'applied';
  return isApplied ? appliedWaitMs : 0;
}
