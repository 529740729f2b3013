import {
  choicesFor,
  parseAmount,
  parseStage,
  rolloutSettingsOf,
  settingsProblem,
  type Amount,
  type Plan,
  type RolloutChoices,
  type RolloutSettings,
  type RuleDecisions,
  type Stage,
} from '@skerry/delivery';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { CliError } from '@skerry/processes';
import { parseDuration, parseIndex, type DeadlineFlags } from '../../../shared/invocation/command.ts';

export interface StageFlags extends Pick<DeadlineFlags, 'waitRegions'> {
  /** False for `--no-stages`. */
  readonly stages?: readonly Stage[] | false;
  readonly bake?: number;
  readonly deadline?: number;
  readonly gate?: string;
  readonly hold?: boolean;
  readonly tolerate?: Amount;
  readonly untested?: 'warn' | 'refuse';
  readonly includeUnhealthy?: boolean;
  readonly minInstances?: number;
  readonly retry?: boolean;
}

/** The flags that mean nothing without `--stages`. */
const stageOnlyFlags = {
  bake: '--bake',
  deadline: '--deadline',
  gate: '--gate',
  hold: '--hold',
  tolerate: '--tolerate',
  untested: '--untested',
  includeUnhealthy: '--include-unhealthy',
  minInstances: '--min-instances',
} as const;

export function untestedOption(defaultText: string): Option {
  const about = `what to do if an instance would get a changed key that none has tested, or has no health check (default: ${defaultText})`;
  return new Option('--untested <action>', about).choices(['warn', 'refuse']);
}

export function gateOption(): Option {
  return new Option('--gate <command>', 'a shell command that must exit with 0 after each stage').argParser((text) => {
    // An unset variable in a pipeline must not turn into a gate that always passes.
    if (text.trim() === '') throw new InvalidArgumentError('It must not be empty.');
    return text;
  });
}

/** Adds the flags with which `apply` starts a rollout. */
export function withStages(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--stages <stages>',
        'roll out in stages, each a total of instances or a region: 1,10%,region:north,100%',
      ).argParser(parseStages),
    )
    .option('--no-stages', 'write the changes directly, whatever the manifest says')
    .option('--bake <duration>', 'how long each instance must stay healthy (default: 60s)', parseWithUnit)
    .option(
      '--deadline <duration>',
      'how long an instance may take to become healthy (default: the bake time plus 60s)',
      parseWithUnit,
    )
    .addOption(gateOption())
    .option('--hold', 'stop after the last stage, and leave the promotion to skerry rollout promote')
    .option(
      '--tolerate <amount>',
      'how many selected instances may disappear without a clean stop, such as 2 or 10% (rounded down)',
      parseTolerance,
    )
    .addOption(untestedOption('refuse'))
    .option('--include-unhealthy', 'test a fix on unhealthy instances first; they must recover within the deadline')
    .option(
      '--min-instances <count>',
      'how many instances must be registered for a change to start (default: 1 once the prefix has had an instance)',
      parseIndex,
    )
    .option('--retry', 'roll out a change that an operator has aborted, or that has failed under another commit');
}

/** A bare number would be milliseconds, and a bake time of 30 ms proves nothing. */
function parseWithUnit(text: string): number {
  if (/\d\s*$/.test(text)) throw new InvalidArgumentError('Each number needs a unit, as in 30s or 1h30m.');
  return parseDuration(text);
}

export function parseStages(text: string): Stage[] {
  return text.split(',').map((part) => {
    const stage = parseStage(part.trim());
    if (stage !== null) return stage;
    throw new InvalidArgumentError('Each stage must be a positive count, a percentage up to 100%, or region:NAME.');
  });
}

function parseTolerance(text: string): Amount {
  const amount = parseAmount(text);
  if (amount === null) throw new InvalidArgumentError('It must be a count, or a percentage up to 100%.');
  return amount;
}

/** The rollout options that the flags give. `--no-stages` gives an empty list. */
export function choicesOf(flags: StageFlags): RolloutChoices {
  const { stages, bake: bakeMs, deadline: deadlineMs, tolerate, gate, hold, untested, includeUnhealthy } = flags;
  if (stages === false) requireNoStageFlags(flags, 'cannot be used with --no-stages');
  else if (stages !== undefined && flags.waitRegions !== undefined)
    throw new CliError('--stages cannot be used with --wait-regions');
  return {
    stages: stages === false ? [] : stages,
    bakeMs,
    deadlineMs,
    tolerate,
    gate,
    hold,
    untested,
    includeUnhealthy,
    minInstances: flags.minInstances,
  };
}

/** The settings for a single prefix, or null without `--stages`. */
export function settingsOf(flags: StageFlags & { readonly atomic: boolean }): RolloutSettings | null {
  const settings = rolloutSettingsOf(choicesOf(flags));
  if (settings === null) requireNoStageFlags(flags, 'needs --stages');
  else if (flags.atomic === false) throw new CliError('--stages cannot be used with --no-atomic');
  const problem = settings && settingsProblem(settings);
  if (problem !== null) throw new CliError(problem);
  return settings;
}

/** Like {@link settingsOf}, but a plan of protected keys gets the stages and the bake time that its protections require. */
export function settingsFor(
  plan: Plan,
  flags: StageFlags & RuleDecisions & { readonly atomic: boolean },
): RolloutSettings | null {
  const settings = rolloutSettingsOf(
    choicesFor(plan, choicesOf(flags), { ...flags, noStages: flags.stages === false }),
  );
  if (settingsOf(flags) === null && settings !== null && flags.waitRegions !== undefined)
    throw new CliError('protected keys need a rollout, which cannot be used with --wait-regions');
  return settings;
}

function requireNoStageFlags(flags: StageFlags, problem: string): void {
  for (const [name, flag] of Object.entries(stageOnlyFlags))
    if (Reflect.get(flags, name) !== undefined) throw new CliError(`${flag} ${problem}`);
}
