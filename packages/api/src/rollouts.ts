import { recordKey } from './delivery-keys.ts';

/*
 * The records through which a controller and the instances of a prefix run a staged rollout. Their values are JSON.
 *
 * Regions write them independently and do not keep causal order, so each event of a rollout is a write-once key under its random ID.
 * A rollout is open while `current` names it, its start exists, and it has neither an abort nor a promotion.
 */

/** The keys of one prefix. An empty last argument gives the prefix of all keys of that kind, to list or watch them. */
export interface RolloutKeys {
  /** A {@link CurrentRollout}. It is never deleted, because a delete could win over a concurrent start. */
  readonly current: string;
  /** The prefix of a rollout's start, abort and promotion, which is all that a selected instance watches of it. */
  events(id: string): string;
  /** A {@link RolloutStart}. A rollout whose start is gone has ended. */
  start(id: string): string;
  /** A {@link RolloutAbort}. */
  abort(id: string): string;
  /** A {@link RolloutPromotion}, which is written in one transaction with the keys. */
  promotion(id: string): string;
  /** A {@link RolloutSelection}. Each instance watches only its own. */
  selection(processId: string): string;
  /** A record that only controllers read, such as a stage or a summary. */
  controller(name: string): string;
  /** An {@link InstanceReport}, on a lease. */
  report(processId: string): string;
  /** An {@link InstanceFailure}, without a lease. It is stored by the instance's name, which outlasts a restart. */
  failure(id: string, instance: string): string;
}

export function rolloutKeys(prefix: string): RolloutKeys {
  const key = (name: string): string => recordKey('rollout', prefix, name);
  return {
    current: key('current'),
    events: (id) => key(`events/${id}/`),
    start: (id) => key(`events/${id}/start`),
    abort: (id) => key(`events/${id}/abort`),
    promotion: (id) => key(`events/${id}/promotion`),
    selection: (processId) => key(`selection/${processId}`),
    controller: (name) => key(`controller/${name}`),
    report: (processId) => recordKey('report', prefix, `instance/${processId}`),
    failure: (id, instance) => recordKey('report', prefix, `failure/${id}/${instance}`),
  };
}

export const reportLeaseMs = 15_000;
/** Of a report or a failure, as stored. */
export const reportBytesMax = 4_096;
export const candidateLimits = { keysMax: 250, bytesMax: 524_288 } as const;

export interface CurrentRollout {
  readonly id: string;
}

export interface CandidateChange {
  /** The whole key. */
  readonly key: string;
  /** Null deletes the key. */
  readonly value: string | null;
  /** Present if the value is not UTF-8. */
  readonly encoding?: 'base64';
  /** The version that the change replaces; null if the key does not exist. */
  readonly replaces: string | null;
}

/** The candidate, and what an instance needs to run it. The controller stores its own settings in further fields. */
export interface RolloutStart {
  readonly id: string;
  readonly changes: readonly CandidateChange[];
  readonly bakeMs: number;
}

export interface RolloutAbort {
  readonly reason: string;
  readonly author: string | null;
  readonly timeMs: number;
}

export interface RolloutPromotion {
  readonly author: string | null;
  readonly timeMs: number;
}

/** It is never withdrawn. A later rollout replaces it. */
export interface RolloutSelection {
  readonly id: string;
  /** From 1. */
  readonly stage: number;
}

/** Written only when it changes. */
export interface InstanceReport {
  readonly name: string;
  /** Random for each registration. An instance that restarts or loses its lease returns as another process. */
  readonly process: string;
  /** The home region, which holds the lease. */
  readonly region: string;
  /** The keys and prefixes that the instance really reads. */
  readonly reads: readonly { readonly key: string; readonly prefix: boolean }[];
  /** A short digest of the keys and values that it runs, which a promotion does not change. Null until it has any. */
  readonly version: string | null;
  /** The rollout whose candidate it runs; null if it runs stored values. */
  readonly rollout: string | null;
  /** On a candidate, `healthy` means that the checks have passed for the whole bake time. */
  readonly state: 'baking' | 'healthy' | 'unhealthy';
  /** Why it is unhealthy. In another state, a remark: it holds values that its region lacks, or it has repaired its files. */
  readonly reason: string | null;
  /** A rollout whose candidate it dropped when it lost an earlier lease. It will not run it again, so a stage should not select it. */
  readonly declines?: string;
  /** {@link InstanceFailure.afterMs} of the candidate that it is leaving, because the report can arrive before the failure. */
  readonly failedAfterMs?: number;
}

export interface InstanceFailure {
  readonly name: string;
  readonly process: string;
  readonly region: string;
  readonly reason: string;
  /** How long after applying the candidate it failed. */
  readonly afterMs: number;
}
