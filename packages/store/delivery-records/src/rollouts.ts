import { recordKey } from './delivery-keys.ts';

/*
 * The records through which a controller and the instances of a prefix run a staged rollout. Their values are JSON.
 *
 * Regions write them independently and do not keep causal order, so each event of a rollout is a write-once key under its random ID.
 * A rollout is open while `current` names it, its start exists, and it has neither an abort nor a promotion.
 *
 * Readers ignore unknown keys and fields, but reject an unknown `state`. A field that stored records may lack is optional.
 */

/** The keys of one prefix. An empty last argument gives the prefix of all keys of that kind, to list or watch them. */
export interface RolloutKeys {
  /** A {@link CurrentRollout}. It is never deleted, because a delete could win over a concurrent start. */
  readonly current: string;
  /** The prefix of a rollout's start, roll calls, abort and promotion, which a selected instance watches. */
  events(id: string): string;
  /** A {@link RolloutStart}. A rollout whose start is gone has ended. */
  start(id: string): string;
  /** A {@link RolloutAbort}. */
  abort(id: string): string;
  /** A {@link RolloutPromotion}, which is written in one transaction with the keys. */
  promotion(id: string): string;
  /** A {@link RollCall}. Each controller process has its own key, so that concurrent controllers do not replace each other's calls. */
  rollCall(id: string, controller: string): string;
  /** A {@link RolloutSelection}. Each instance watches only its own. */
  selection(processId: string): string;
  /** Exists once the stage with this number has begun. The first has the number 1. */
  stage(id: string, number: number): string;
  /** A record that only controllers read. */
  controller(name: string): string;
  /** What the rollout was about. It is written with the start, and outlasts it. */
  summary(id: string): string;
  /** The apply record that the promotion writes. */
  applyRecord(id: string): string;
  /** Takes the place of `applyRecord` if the rollout changes schemas. */
  applyRecordWithSchemas(id: string): string;
  /** Exists once the last stage of a held rollout has passed, including its gate. */
  held(id: string): string;
  /** A {@link RolloutAttendance}. A controller writes it after its heartbeat. */
  attendance(id: string): string;
  /**
   * Exists while a controller is running. It needs a lease, so it is stored as a report, the only kind that can have
   * one.
   */
  heartbeat(id: string, controller: string): string;
  /** The list of the changed keys, in the order of the start, each with the hash of its promoted value. */
  undo(id: string): string;
  /** The bytes that the change with this index replaces. */
  replaced(id: string, index: number): string;
  /** An {@link ArchivedChanges}. It takes the place of the start when an ended rollout is cleaned up. */
  archive(id: string): string;
  /** An {@link InstanceReport}, on a lease. */
  report(processId: string): string;
  /** An {@link InstanceFailure}, without a lease. It is stored by the instance's name, which outlasts a restart. */
  failure(id: string, instance: string): string;
  /** A {@link StopNotice}. */
  stopped(processId: string): string;
  /** Exists once an instance has registered. It has no lease. */
  readonly seen: string;
  /** A place in the queue of a region's instances that wait for a restart slot. Like claims and failure marks, it has its own lease. */
  queue(region: string, lane: string, place: string): string;
  /** A {@link SlotClaim}. */
  claim(id: string): string;
  /** A {@link FailureMark} of the version with this digest. */
  mark(digest: string, id: string): string;
  /** The {@link Departures} of a region, which only its nodes write. The name has one segment, so that every cleanup keeps it. */
  departures(region: string): string;
  /** A {@link HarmMark}. It is listed after the version's failure marks. */
  harm(digest: string, id: string): string;
  /** The {@link SlotClaim} of an instance that tests a reload before the others. It does not count toward the budget. */
  reloadClaim(id: string): string;
  /** Exists for a short time after an instance has survived the reload of the version with this digest. */
  survival(digest: string, id: string): string;
}

export function rolloutKeys(prefix: string): RolloutKeys {
  const key = (name: string): string => recordKey('rollout', prefix, name);
  return {
    current: key('current'),
    events: (id) => key(`events/${id}/`),
    start: (id) => key(`events/${id}/start`),
    abort: (id) => key(`events/${id}/abort`),
    promotion: (id) => key(`events/${id}/promotion`),
    rollCall: (id, controller) => key(`events/${id}/call/${controller}`),
    selection: (processId) => key(`selection/${processId}`),
    stage: (id, number) => key(`controller/stage/${id}/${number}`),
    controller: (name) => key(`controller/${name}`),
    summary: (id) => key(`controller/summary/${id}`),
    applyRecord: (id) => key(`controller/record/${id}`),
    applyRecordWithSchemas: (id) => key(`controller/record/${id}/with-schemas`),
    held: (id) => key(`controller/held/${id}`),
    attendance: (id) => key(`controller/attendance/${id}`),
    heartbeat: (id, controller) => recordKey('report', prefix, `heartbeat/${id}/${controller}`),
    undo: (id) => key(`controller/undo/${id}`),
    replaced: (id, index) => key(`controller/replaced/${id}/${index}`),
    archive: (id) => key(`controller/archive/${id}`),
    report: (processId) => recordKey('report', prefix, `instance/${processId}`),
    failure: (id, instance) => recordKey('report', prefix, `failure/${id}/${instance}`),
    stopped: (processId) => recordKey('report', prefix, `stopped/${processId}`),
    seen: recordKey('report', prefix, 'seen'),
    queue: (region, lane, place) => recordKey('report', prefix, `queue:${region}:${lane}:${place}`),
    claim: (id) => recordKey('report', prefix, `claim:${id}`),
    mark: (digest, id) => recordKey('report', prefix, `mark:${digest}:${id}`),
    departures: (region) => recordKey('report', prefix, `departures:${region}`),
    harm: (digest, id) => recordKey('report', prefix, `mark:${digest}:harm:${id}`),
    reloadClaim: (id) => recordKey('report', prefix, `reload:${id}`),
    survival: (digest, id) => recordKey('report', prefix, `survived:${digest}:${id}`),
  };
}

export const reportLeaseMs = 15_000;
/** The longest TTL that a node allows for the lease of an instance's report. It limits how long a report outlasts its token. */
export const reportLeaseMsMax = 3_600_000;
/** The TTL of a stop notice that belongs to no rollout. See {@link StopNotice.rollout}. */
export const noticeLeaseMs = 60_000;
/** The limit on the stored size of a report or a failure. */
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
  /**
   * If true, an instance that is already unhealthy when it applies the candidate gets time to recover. See
   * {@link InstanceReport.recovering}.
   */
  readonly includeUnhealthy?: boolean;
  /** True in every new start, because release 0.8 never counts a rollout without it as unattended. */
  readonly hasHeartbeat?: boolean;
}

/** The changes of an ended rollout, in the order of its start. They are kept only to be shown. */
export interface ArchivedChanges {
  readonly changes: readonly ArchivedChange[];
}

export interface ArchivedChange extends CandidateChange {
  readonly secret?: true;
  /** The value is null, which does not mean a delete: it is secret, or was purged. */
  readonly omitted?: true;
}

/** Asks each instance that runs the candidate to confirm that it is healthy now. See {@link InstanceReport.confirms}. */
export interface RollCall {
  readonly nonce: string;
}

export interface RolloutAttendance {
  /** The region that holds the lease of the latest heartbeat. */
  readonly region: string;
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

/** The fields of a promotion that state how it came about. */
export interface PromotionRemarks {
  /** True if an operator forced the promotion. The records of 0.4 lack this. */
  readonly forced?: boolean;
  /** The changed keys that an instance would run, and that none had confirmed. */
  readonly untested?: readonly string[];
}

/** Selects an instance for a stage of a rollout. A selection is never withdrawn, only replaced by a later rollout. */
export interface RolloutSelection {
  readonly id: string;
  /** The stage number, starting at 1. */
  readonly stage: number;
}

/** The status that an instance publishes. The instance rewrites it only when it changes. */
export interface InstanceReport {
  readonly name: string;
  /** Random for each registration. An instance that restarts or loses its lease returns as another process. */
  readonly process: string;
  /** The home region. It holds the lease, unless `via` names another region. */
  readonly region: string;
  /**
   * The instance's layers: the keys and prefixes that it reads. A key in a later layer overrides the key of the same
   * name in an earlier layer. `decrypts` lists the encryption formats whose keys count under their decrypted names.
   */
  readonly reads: readonly { readonly key: string; readonly prefix: boolean; readonly decrypts?: readonly string[] }[];
  /**
   * A short digest of the keys and values that the instance runs. A promotion does not change it. Null until the
   * instance has loaded a configuration.
   */
  readonly version: string | null;
  /** The ID of the rollout whose candidate the instance runs, or null if it runs the stored values. */
  readonly rollout: string | null;
  /** On a candidate, `healthy` means that the checks have passed for the whole bake time. */
  readonly state: 'baking' | 'healthy' | 'unhealthy';
  /**
   * Why the instance is unhealthy. In other states, a note that it holds values that its region lacks, or that it has
   * repaired its files.
   */
  readonly reason: string | null;
  /**
   * The last rollout that selected this instance and whose candidate the instance abandoned without a promotion,
   * whether or not it ever ran it. The instance will not run that candidate again, so a stage should not select it.
   * This field also proves that the report was written after that decision.
   */
  readonly declines?: string;
  /**
   * The {@link InstanceFailure.afterMs} of the candidate that the instance is abandoning. It is repeated here because
   * the report can arrive before the failure record.
   */
  readonly failedAfterMs?: number;
  /** Whether the instance has a health check. A stored report of 0.4 lacks this field. */
  readonly hasCheck?: boolean;
  /**
   * The store's time of the first report from this operating system process. The first report itself lacks this field,
   * and its time is read from its version.
   */
  readonly sinceMs?: number;
  /** The region that holds the lease, while the home region is unreachable. */
  readonly via?: string;
  /**
   * The most recent earlier registrations of this instance whose reports it could not revoke. Those reports are
   * ignored.
   */
  readonly earlier?: readonly string[];
  /** While it runs a candidate: the changes that take effect after its layers, as `encodeIndexes` writes them. Absent if all do. */
  readonly runs?: string;
  /**
   * The nonces of the latest roll calls of `rollout` after which a health check has passed. Present only in the state
   * `healthy`, and only until the rollout ends.
   */
  readonly confirms?: readonly string[];
  /**
   * The instance was already unhealthy when it applied the candidate, and no check has passed since. Its state is
   * `baking`, but its bake time has not started.
   */
  readonly recovering?: true;
  /** The instance's budget: how many instances may restart at a time. Absent if it has none. */
  readonly maxUnavailable?: number;
  /** How long a switch may take: the sum of the stop timeout, the start timeout and the minimum healthy time. Absent if it is 0. */
  readonly restartMs?: number;
  /**
   * Why a switch that is due has not begun: a {@link WaitReason}, or a reason of a later release. The other fields still describe
   * the version that runs.
   */
  readonly waiting?: string;
  /** A {@link WaitCause}, or a cause of a later release. */
  readonly waitCause?: string;
  /** The instance has the stored version, and waits or switches only to run the candidate of an open rollout. */
  readonly forCandidate?: true;
  /** The instance holds a restart slot. */
  readonly hasSlot?: true;
  /** An instance with a budget is switching, or its version has neither started nor timed out yet. */
  readonly starting?: true;
  /** The latest switch needed a slot, and was made without one for lack of a connection or a quorum. */
  readonly withoutSlot?: true;
}

/**
 * Why an instance with a budget delays a switch.
 * - `slot`: other instances hold the restart slots, or are ahead in the queue.
 * - `start`: the version that the instance last switched to is still starting.
 * - `failure`: the stored version did not start here or elsewhere, so one instance at a time tries it.
 * - `quorum`: the instance has no connection or no quorum, so it cannot claim a slot.
 */
export type WaitReason = 'slot' | 'start' | 'failure' | 'quorum';

/**
 * Refines a {@link WaitReason}, whose members are fixed because released programs switch over them.
 * - `harm`, with `failure`: the stored version has made a whole budget of healthy instances unhealthy.
 * - `reload`, with `slot`: one instance must survive the reload before the others follow.
 */
export type WaitCause = 'harm' | 'reload';

/** The claim of an instance that holds a restart slot, or is the first in its region's queue for one (I32). */
export interface SlotClaim {
  readonly name: string;
  /** The region that holds the lease. The claim is ignored while that region is down. */
  readonly region: string;
  /** The digest of the version to switch to. */
  readonly version: string;
  /** The instance holds a slot, or is verifying that it may. Only this field decides safety. */
  readonly held: boolean;
  /** How often that version did not start on the instance. Claims are served in the order of this field, and then of `sinceMs`. */
  readonly tries: number;
  /** The store's time at which the instance began to wait. */
  readonly sinceMs: number;
  /** The version has a failure mark, so the claim may be pausing, and precedes only claims for the same version. */
  readonly marked: boolean;
}

/** A stored version did not start on an instance with a budget. While a mark exists, one instance at a time tries that version. */
export interface FailureMark {
  readonly name: string;
  readonly reason: string;
  /** How many starts of the version have failed in a row, on all instances. It determines the backoff. */
  readonly failures: number;
}

/**
 * A stored version has started on an instance that was healthy before, and the instance has become unhealthy since. While a whole budget
 * of these marks exists, no healthy instance switches to that version (I32). `failures` has no meaning, but release 0.8 requires it.
 * A process that ends leaves its mark on a longer lease, and the next process with the same name takes it over.
 */
export interface HarmMark extends FailureMark {
  /** The region that holds the lease. The mark is ignored while that region is down. */
  readonly region: string;
  /** The key version at the time of the switch. An instance that runs a later one is returning, and ignores the mark. */
  readonly keyVersion: string | null;
  /** How long after its switch the application failed. */
  readonly afterMs: number;
}

/**
 * An instance that shuts down cleanly writes this notice before it revokes its report. The controller then selects a
 * replacement instead of counting a failure.
 */
export interface StopNotice {
  readonly name: string;
  readonly process: string;
  readonly region: string;
  /**
   * The rollout that has selected the instance and is not known to have ended. The notice then has no lease, and is cleaned up with that
   * rollout. Otherwise this is null, and the notice serves only a controller that is selecting the instance at this moment. It then expires
   * after {@link noticeLeaseMs}, so that pods that restart all day leave nothing behind.
   */
  readonly rollout: string | null;
}

/** The instances of one region that ended without a stop notice. A field is absent if it would count none. */
export interface Departures {
  /** The instances that no new instance has replaced. */
  readonly vanished?: DepartedInstances;
  /** The instances that return each time, but keep ending. */
  readonly crashLooping?: DepartedInstances;
}

/** The limit of {@link DepartedInstances.count} in one region. */
export const departedCountMax = 100_000;

/** The times are those at which the reports disappeared, in milliseconds since the Unix epoch. */
export interface DepartedInstances {
  readonly count: number;
  readonly oldestMs: number;
  /** Only the latest instances are named, the oldest of them first. */
  readonly latest: readonly { readonly name: string; readonly timeMs: number }[];
}

export interface InstanceFailure {
  readonly name: string;
  readonly process: string;
  readonly region: string;
  readonly reason: string;
  /** How long after applying the candidate the instance failed. */
  readonly afterMs: number;
}
