import {
  programLimits,
  type ProgramStep,
  type StepFailure,
  type StepResult,
  allSteps,
  conditionsOf,
  type KeyInterval,
} from '@skerry/api';
import { commandId, type CommandId } from '../../retries/command-id.ts';
import { recordFeature, revisionsFeature } from '../../upgrades/features.ts';
import { refusalOfGuardedWrite } from '../../regions/lock-regions/guard.ts';
import type { Machine, WriteDefinitions } from '../../machine.ts';
import { Budget, BudgetExceeded } from './budget.ts';
import { Evaluation } from './evaluation.ts';
import { stepsLayout, type ProgramResult } from './layout.ts';
import type { Rejection } from '../../result.ts';
import { singlePutKeyOf } from './shape.ts';

/**
 * A program that can write. A program is a transaction with branches, which the etcd and Consul APIs use. It needs the
 * feature `revisions`.
 */
export interface ProgramCommand {
  readonly kind: 'program';
  readonly id: CommandId;
  readonly steps: readonly ProgramStep[];
}

export const programCommands: WriteDefinitions<ProgramCommand> = {
  program: {
    code: 100,
    fields: { id: commandId, steps: stepsLayout },
    read: (r) => ({ kind: 'program', id: commandId.read(r), steps: stepsLayout.read(r) }),
    answer(machine, { steps }) {
      recordFeature(revisionsFeature, machine.header);
      const guarded = guardedIntervals(steps);
      return (
        checkAvailable(machine) ??
        (guarded.length === 0 ? null : refusalOfGuardedWrite(machine, guarded)) ??
        run(machine, steps, new Budget(programLimits.writeResultBytesMax))
      );
    },
  },
};

/** Runs a program without writes on the committed state. */
export function readProgram(machine: Machine, steps: readonly ProgramStep[]): ProgramResult | Rejection {
  return (
    checkAvailable(machine) ?? run(machine, steps, new Budget(programLimits.readResultBytesMax, { isLocal: true }))
  );
}

export const severalPartitionsRejection: Rejection = {
  kind: 'rejected',
  code: 'BAD_REQUEST',
  detail: 'each partition counts its own revisions, so this operation needs a region with one partition',
};

export const historyDisabledRejection: Rejection = {
  kind: 'rejected',
  code: 'HISTORY_DISABLED',
  detail: 'this region records no history; turn it on with `skerry history enable`',
};

/**
 * The receiving node has checked both conditions, but a split or a command that disables history can reach the log
 * first.
 */
function checkAvailable({ header }: Machine): Rejection | null {
  if (header.split.modulus > 0) return severalPartitionsRejection;
  return header.history.isEnabled ? null : historyDisabledRejection;
}

const noFailures: readonly StepFailure[] = [];

function run(machine: Machine, steps: readonly ProgramStep[], budget: Budget): ProgramResult | Rejection {
  const evaluation = new Evaluation(machine, budget);
  try {
    evaluation.run(steps);
  } catch (error) {
    if (error instanceof BudgetExceeded) return { kind: 'rejected', code: 'TXN_TOO_LARGE', detail: error.message };
    throw error;
  }
  const { overlay, results, failures } = evaluation;
  const { term, history } = machine.header;
  if (failures.length > 0) return { kind: 'program', revision: history.revision, term, results: [], failures };
  const { revision } = overlay;
  overlay.commit();
  // The results name this revision even if the program only created keys and deleted them again, so no later write may take it.
  machine.values.history.keepRevision();
  // A program has no native steps.
  return { kind: 'program', revision, term, results: results as StepResult[], failures: noFailures };
}

/**
 * The intervals that only their lock region may write. A condition guards the writes of every branch, so that a client in another region
 * is refused whichever branch the local copy would choose. Without conditions, only writes that name a lease or session are guarded.
 */
function guardedIntervals(steps: readonly ProgramStep[]): KeyInterval[] {
  if (singlePutKeyOf(steps) !== null) return [];
  const all = allSteps(steps);
  const isConditional = all.some((step) => conditionsOf(step).length > 0);
  const intervals: KeyInterval[] = [];
  for (const step of all) {
    if (step.kind === 'delete' && isConditional) intervals.push(step.interval);
    else if (step.kind === 'lock' || (step.kind === 'put' && (isConditional || step.lease !== undefined)))
      intervals.push({ key: step.key });
  }
  return intervals;
}
