/*
 * The published functions that take options. Each throws a `TypeError` for an option that it does not know (I39). The package's own
 * modules call the unchecked functions, because they pass one object of options down through several of them.
 */
import { checkOptions } from '@skerry/base';
import { apply as uncheckedApply, forget as uncheckedForget, prepare as uncheckedPrepare } from './apply.ts';
import { followChanges as uncheckedFollowChanges, readChanges as uncheckedReadChanges } from './changes/changes.ts';
import {
  resolveKeyVersion as uncheckedResolveKeyVersion,
  resolveRollout as uncheckedResolveRollout,
} from './changes/resolve.ts';
import { findApplied as uncheckedFindApplied } from './find-applied.ts';
import {
  planDirectory as uncheckedPlanDirectory,
  readDirectory as uncheckedReadDirectory,
} from './inspect-directory.ts';
import { readRepository as uncheckedReadRepository } from './manifest/read-repository.ts';
import { plan as uncheckedPlan } from './plan.ts';
import { applyRepository as uncheckedApplyRepository } from './repository/apply-repository.ts';
import { planRepository as uncheckedPlanRepository } from './repository/plan-repository.ts';
import { prepareRepository as uncheckedPrepareRepository } from './repository/preflight.ts';
import { planRemoval as uncheckedPlanRemoval, removePrefix as uncheckedRemovePrefix } from './repository/remove.ts';
import {
  abortRollout as uncheckedAbortRollout,
  promoteRollout as uncheckedPromoteRollout,
} from './rollout/control/commands.ts';
import { runRollout as uncheckedRunRollout } from './rollout/control/controller.ts';
import { planUndo as uncheckedPlanUndo, undoRollout as uncheckedUndoRollout } from './rollout/control/undo.ts';
import { requireNoRollout as uncheckedRequireNoRollout } from './rollout/records/guard.ts';
import { unreachableRegions as uncheckedUnreachableRegions } from './rollout/records/unreachable.ts';
import { checkWay as uncheckedCheckWay, restoredKeys as uncheckedRestoredKeys } from './rollout/starting/abandoned.ts';
import { forecastWarnings as uncheckedForecastWarnings } from './rollout/starting/forecast.ts';
import {
  requireRulesAllowRollout as uncheckedRequireRulesAllowRollout,
  startRollout as uncheckedStartRollout,
} from './rollout/starting/start.ts';
import {
  earlierVerdicts as uncheckedEarlierVerdicts,
  requireNotRejected as uncheckedRequireNotRejected,
} from './rollout/starting/verdicts.ts';
import {
  followOverview as uncheckedFollowOverview,
  readOverview as uncheckedReadOverview,
} from './rollout/status/overview.ts';
import {
  followRolloutStatus as uncheckedFollowRolloutStatus,
  rolloutChanges as uncheckedRolloutChanges,
  rolloutPrefixes as uncheckedRolloutPrefixes,
  rolloutStatus as uncheckedRolloutStatus,
} from './rollout/status/read-status.ts';
import { readRules as uncheckedReadRules } from './rules.ts';
import { planWarnings as uncheckedPlanWarnings } from './value-warnings.ts';
import { walkFolder as uncheckedWalkFolder } from './walk.ts';

const wait = ['blocking', 'timeoutMs', 'signal'] as const;
const call = [...wait, 'failover', 'regions'] as const;
const decisions = ['drift', 'allowMassDelete', 'skipSchema', 'commit', 'origin', 'statedInstances'] as const;
const takeover = ['head', 'abortOpen', 'onAborted'] as const;
const rollout = [...wait, 'author', 'wallClock', 'confirmMs', 'skipSchema', 'bypass'] as const;
const start = [...rollout, ...decisions, ...takeover, 'retry', 'onWaiting', 'settings', 'message', 'onGaps'] as const;
const status = [...wait, 'wallClock', 'showSecrets'] as const;
const overview = [...wait, 'wallClock', 'tickMs', 'namesUnhealthy'] as const;
const changes = [...wait, 'wallClock', 'entriesMax', 'since'] as const;
const planNames = [...call, 'prefix', 'prune', 'isUnmanaged', 'schemas', 'rules', 'onProgress'] as const;
const applyNames = [
  ...call,
  ...decisions,
  ...takeover,
  'bypass',
  'message',
  'author',
  'wallClock',
  'atomic',
  'isExcluded',
  'onProgress',
] as const;
const reading = ['bytes', 'generated', 'valueBytesMax', 'onProgress'] as const;
const directoryNames = [...reading, 'isExcluded', 'onExecutable'] as const;
const repositoryNames = [...reading, 'only', 'prune', 'exclude', 'rollout', 'forRemoval'] as const;
const repositoryPlan = [...call, 'wallClock', 'confirmMs', 'checkout', 'predict', 'skipsWith', 'onProgress'] as const;
const repositoryApply = [
  ...call,
  ...rollout,
  'drift',
  'allowMassDelete',
  'atomic',
  'abortOpen',
  'retry',
  'message',
  'noStages',
  'parallel',
  'allowOlder',
  'isReviewed',
  'gateOf',
  'onEvent',
] as const;
const stageNames = [
  'stages',
  'bakeMs',
  'deadlineMs',
  'tolerate',
  'hold',
  'untested',
  'includeUnhealthy',
  'minInstances',
] as const;

/** The options whose values are options themselves. */
const nested = { read: directoryNames, rollout: [...stageNames, 'gate'], settings: [...stageNames, 'hasGate'] };

/** Returns `options` after checking them. The call compiles only if `names` are exactly the names in their type. */
function known<Options, const Name extends keyof NonNullable<Options> & string>(
  callName: string,
  options: Options,
  names: readonly Name[] & (keyof NonNullable<Options> extends Name ? unknown : never),
): Options {
  checkOptions(`${callName}()`, options, names);
  for (const [name, inner] of Object.entries(nested))
    checkOptions(
      `The option ${name} of ${callName}()`,
      (options as Record<string, unknown> | undefined)?.[name],
      inner,
    );
  return options;
}

export const apply: typeof uncheckedApply = async (db, planned, options) =>
  uncheckedApply(db, planned, known('apply', options, applyNames));

export const forget: typeof uncheckedForget = async (db, prefix, options) =>
  uncheckedForget(db, prefix, known('forget', options, call));

export const prepare: typeof uncheckedPrepare = (db, planned, options) =>
  uncheckedPrepare(db, planned, known('prepare', options, applyNames));

export const followChanges: typeof uncheckedFollowChanges = (db, prefix, options) =>
  uncheckedFollowChanges(
    db,
    prefix,
    known('followChanges', options, [...changes, 'cursor', 'intervalMs', 'onCaughtUp']),
  );

export const readChanges: typeof uncheckedReadChanges = async (db, prefix, options) =>
  uncheckedReadChanges(db, prefix, known('readChanges', options, changes));

export const resolveKeyVersion: typeof uncheckedResolveKeyVersion = async (db, prefix, options) =>
  uncheckedResolveKeyVersion(db, prefix, known('resolveKeyVersion', options, [...wait, 'version']));

export const resolveRollout: typeof uncheckedResolveRollout = async (db, prefix, options) =>
  uncheckedResolveRollout(db, prefix, known('resolveRollout', options, [...wait, 'id']));

export const findApplied: typeof uncheckedFindApplied = async (db, key, options) =>
  uncheckedFindApplied(db, key, known('findApplied', options, [...call, 'consistent']));

export const planDirectory: typeof uncheckedPlanDirectory = async (db, directory, options) =>
  uncheckedPlanDirectory(db, directory, known('planDirectory', options, [...planNames, 'read']));

export const readDirectory: typeof uncheckedReadDirectory = (directory, options) =>
  uncheckedReadDirectory(directory, known('readDirectory', options, directoryNames));

export const readRepository: typeof uncheckedReadRepository = async (file, options) =>
  uncheckedReadRepository(file, known('readRepository', options, repositoryNames));

export const plan: typeof uncheckedPlan = async (db, files, options) =>
  uncheckedPlan(
    db,
    files,
    known('plan', options, [...planNames, 'isExcluded', 'isGenerated', 'privateKeys', 'generated']),
  );

export const applyRepository: typeof uncheckedApplyRepository = async (db, planned, options) =>
  uncheckedApplyRepository(db, planned, known('applyRepository', options, repositoryApply));

export const planRepository: typeof uncheckedPlanRepository = async (db, repository, options) =>
  uncheckedPlanRepository(db, repository, known('planRepository', options, repositoryPlan));

export const prepareRepository: typeof uncheckedPrepareRepository = (db, planned, options) =>
  uncheckedPrepareRepository(db, planned, known('prepareRepository', options, repositoryApply));

export const planRemoval: typeof uncheckedPlanRemoval = async (db, repository, options) =>
  uncheckedPlanRemoval(db, repository, known('planRemoval', options, [...call, 'prefix', 'allowOlder']));

export const removePrefix: typeof uncheckedRemovePrefix = async (db, removal, options) =>
  uncheckedRemovePrefix(db, removal, known('removePrefix', options, [...applyNames, 'force']));

export const abortRollout: typeof uncheckedAbortRollout = async (db, prefix, options) =>
  uncheckedAbortRollout(db, prefix, known('abortRollout', options, [...rollout, 'id', 'reason']));

export const promoteRollout: typeof uncheckedPromoteRollout = async (db, prefix, options) =>
  uncheckedPromoteRollout(
    db,
    prefix,
    known('promoteRollout', options, [...rollout, 'id', 'force', 'untested', 'replace', 'onAdded']),
  );

export const runRollout: typeof uncheckedRunRollout = async (db, prefix, options) =>
  uncheckedRunRollout(
    db,
    prefix,
    known('runRollout', options, [...rollout, 'id', 'gate', 'deadlineMs', 'head', 'onProgress', 'onAbort']),
  );

export const planUndo: typeof uncheckedPlanUndo = async (db, prefix, options) =>
  uncheckedPlanUndo(db, prefix, known('planUndo', options, [...rollout, 'id', 'message', 'showSecrets']));

export const undoRollout: typeof uncheckedUndoRollout = async (db, prefix, options) =>
  uncheckedUndoRollout(db, prefix, known('undoRollout', options, [...rollout, 'id', 'message']));

export const requireNoRollout: typeof uncheckedRequireNoRollout = async (db, prefix, options) =>
  uncheckedRequireNoRollout(db, prefix, known('requireNoRollout', options, wait));

export const unreachableRegions: typeof uncheckedUnreachableRegions = async (db, prefix, options) =>
  uncheckedUnreachableRegions(db, prefix, known('unreachableRegions', options, rollout));

export const checkWay: typeof uncheckedCheckWay = async (db, prefix, options) =>
  uncheckedCheckWay(db, prefix, known('checkWay', options, [...rollout, ...takeover, 'restores']));

export const restoredKeys: typeof uncheckedRestoredKeys = (planned, options) =>
  uncheckedRestoredKeys(planned, known('restoredKeys', options, ['drift', 'isExcluded']));

export const forecastWarnings: typeof uncheckedForecastWarnings = async (db, planned, options) =>
  uncheckedForecastWarnings(db, planned, known('forecastWarnings', options, [...rollout, 'settings']));

export const requireRulesAllowRollout: typeof uncheckedRequireRulesAllowRollout = (db, planned, options) =>
  uncheckedRequireRulesAllowRollout(db, planned, known('requireRulesAllowRollout', options, start));

export const startRollout: typeof uncheckedStartRollout = async (db, planned, options) =>
  uncheckedStartRollout(db, planned, known('startRollout', options, start));

export const earlierVerdicts: typeof uncheckedEarlierVerdicts = async (db, planned, options) =>
  uncheckedEarlierVerdicts(db, planned, known('earlierVerdicts', options, [...rollout, 'commit']));

export const requireNotRejected: typeof uncheckedRequireNotRejected = (parts, verdicts, options) =>
  uncheckedRequireNotRejected(parts, verdicts, known('requireNotRejected', options, ['noStages', 'retry']));

export const followOverview: typeof uncheckedFollowOverview = (db, options) =>
  uncheckedFollowOverview(db, known('followOverview', options, overview));

export const readOverview: typeof uncheckedReadOverview = async (db, options) =>
  uncheckedReadOverview(db, known('readOverview', options, overview));

export const followRolloutStatus: typeof uncheckedFollowRolloutStatus = (db, prefix, options) =>
  uncheckedFollowRolloutStatus(db, prefix, known('followRolloutStatus', options, status));

export const rolloutChanges: typeof uncheckedRolloutChanges = async (db, prefix, options) =>
  uncheckedRolloutChanges(db, prefix, known('rolloutChanges', options, [...status, 'id']));

export const rolloutPrefixes: typeof uncheckedRolloutPrefixes = async (db, options) =>
  uncheckedRolloutPrefixes(db, known('rolloutPrefixes', options, [...wait, 'withApplied']));

export const rolloutStatus: typeof uncheckedRolloutStatus = async (db, prefix, options) =>
  uncheckedRolloutStatus(
    db,
    prefix,
    known('rolloutStatus', options, [...status, 'withLatestChange', 'storedDigestOf']),
  );

export const readRules: typeof uncheckedReadRules = async (db, options) =>
  uncheckedReadRules(db, known('readRules', options, [...call, 'wallClock']));

export const planWarnings: typeof uncheckedPlanWarnings = (planned, options) =>
  uncheckedPlanWarnings(planned, known('planWarnings', options, ['target', 'showSecrets']));

export const walkFolder: typeof uncheckedWalkFolder = (folder, options) =>
  uncheckedWalkFolder(
    folder,
    known('walkFolder', options, ['prefix', 'isExcluded', 'withHistory', 'repository', 'onLink']),
  );
