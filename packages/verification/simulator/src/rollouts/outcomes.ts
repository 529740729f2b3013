import type { RolloutOutcome, RolloutSummary } from '@skerry/delivery';
import type { SometimesName } from '../sometimes.ts';
import { tagOf } from './candidates.ts';
import type { Command } from './command.ts';
import type { RolloutFleet } from './rollout-fleet.ts';
import { selectedLives, type Rollout } from './rollout.ts';

/* The coverage event for each reason that can end a rollout. */

const eventsByReason: Readonly<Partial<Record<NonNullable<RolloutOutcome['reason']>, SometimesName>>> = {
  'instance-failed': 'rollout stopped by an instance',
  superseded: 'rollout lost to a concurrent start',
  hotfix: 'rollout stopped by a hotfix',
  untested: 'rollout refused for an untested key',
  'too-many-stops': 'rollout stopped by too many stops',
};

/** A controller that has run for this long has written its heartbeat, and a connected region has received it. */
const heartbeatMsMax = 1_000;

/** Checks and counts the outcome of a command. */
export function checkOutcome(fleet: RolloutFleet, outcome: RolloutOutcome, command: Command): void {
  const { checker, system } = fleet;
  const { id, message, state, reason, abort, promotion } = outcome;
  const rollout = checker.rollouts.get(id) as Rollout;
  system.trace.line(`rollout ${id} ${message} is ${state} (${reason}): ${abort?.reason}`);
  const event = reason === null ? undefined : eventsByReason[reason];
  if (event !== undefined) system.sometimes.saw(event);
  if (promotion !== null)
    system.sometimes.saw(abort === null ? 'rollout promoted' : 'abort concurrent with a promotion');
  if (state === 'aborted') checkReturned(fleet, rollout, outcome);
  if (promotion !== null && command.gaps !== null) checkGaps(fleet, rollout, { outcome, command });
}

function checkReturned({ checker, system }: RolloutFleet, rollout: Rollout, { returned, stuck }: RolloutOutcome): void {
  if (stuck.length > 0) system.sometimes.saw('instance reported as stuck');
  if (rollout.promotions > 0) return;
  const selected = new Set(selectedLives(rollout, checker.registrations).map(({ name }) => name));
  for (const name of returned) {
    system.sometimes.saw('instance reported as back');
    const isBack = [...checker.registrations.values()].some(
      (life) =>
        life.name === name &&
        life.report !== null &&
        life.hasPassedAfter((values) => [...values.values()].map(tagOf).includes(rollout.tag)),
    );
    if (!isBack || !selected.has(name))
      checker.violate(
        'outcome',
        `${name} is reported as back from ${rollout.tag}, but has passed no check on stored values since`,
      );
  }
}

function checkGaps(
  { checker, system }: RolloutFleet,
  rollout: Rollout,
  { outcome, command }: { readonly outcome: RolloutOutcome; readonly command: Command },
): void {
  const { keys = [], nested = [] } = command.gaps ?? {};
  const { sometimes } = system;
  const named = [...outcome.gaps.keys, ...outcome.gaps.instances.map(({ name }) => name)];
  for (const gap of [...keys, ...nested].filter((one) => !named.includes(one)))
    checker.violate('I25', `the outcome of ${rollout.tag} does not name ${gap}`);
  sometimes.saw(keys.length > 0 ? 'promotion with an untested key' : 'promotion with every key tested');
  if (nested.length > 0) sometimes.saw('affected instance under a longer prefix');
  if (rollout.settings.hold) sometimes.saw('held rollout promoted');
  if (checker.stoppedIn(rollout).length > 0) sometimes.saw('promotion after a replacement');
}

/** Checks the outcome of a rollout that an apply has aborted in order to proceed. */
export function checkAborted(fleet: RolloutFleet, outcome: RolloutSummary, command: Command): void {
  const { checker, system } = fleet;
  system.trace.line(`an apply aborts ${outcome.message} (${outcome.reason})`);
  if (outcome.reason === 'instance-failed') system.sometimes.saw('apply aborted a failed rollout');
  if (outcome.reason === 'abort-open') system.sometimes.saw('apply aborted an open rollout');
  if (outcome.reason !== 'unattended') return;
  system.sometimes.saw('apply aborted an unattended rollout');
  const abortMs = (checker.rollouts.get(outcome.id) as Rollout).endMs;
  const attendant = fleet.controllers.find(
    ({ id, world, startMs, endMs }) =>
      id === outcome.id &&
      startMs + heartbeatMsMax < command.freshMs &&
      endMs > abortMs &&
      fleet.areConnected(world, command.world),
  );
  if (attendant !== undefined)
    checker.violate(
      'unattended',
      `${outcome.message} was aborted, but its controller in ${attendant.world.region} was running`,
    );
}

/**
 * Checks the outcome of a calm run, in which only the limit on replacements may stop a rollout. Without stops or nested
 * instances, every key must also be tested.
 */
export function checkCalm({ checker, system, plan }: RolloutFleet, outcome: RolloutOutcome): void {
  const { deployment, hasNestedInstance } = plan;
  const { id, message, state, reason, abort, gaps } = outcome;
  const rollout = checker.rollouts.get(id) as Rollout;
  const stops = checker.stoppedIn(rollout).length;
  const isOverLimit = reason === 'too-many-stops' && stops > 3 && stops >= 2 * (rollout.selected.size - stops);
  // Between the stop of the only reader of a key and the start of its successor, the first stage finds no instance.
  const isEarly = deployment === 'recreate' && reason === 'nobody-selected' && rollout.stages.size === 0;
  if (state === 'promoted') system.sometimes.saw('calm rollout promoted');
  else if (!isOverLimit && !isEarly)
    checker.violate('liveness', `the good change ${message} is ${state} after ${stops} clean stops: ${abort?.reason}`);
  if (deployment === null && !hasNestedInstance && gaps.keys.length > 0)
    checker.violate(
      'liveness',
      `${message} leaves ${gaps.keys.join(', ')} untested, although every instance is healthy`,
    );
}
