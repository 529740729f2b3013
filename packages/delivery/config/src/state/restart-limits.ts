import type { RestartOptions, RolloutOptions } from '../instance-types.ts';

/** The settings of an instance with a budget. See {@link RestartOptions}. */
export interface Budget {
  readonly maxUnavailable: number;
  readonly startTimeoutMs: number;
  readonly minHealthyMs: number;
  readonly patienceMs: number;
  readonly command: RestartOptions['command'];
}

export interface RestartLimits {
  readonly startTimeoutMs: number;
  /** How long a switch may take, as the report states it. */
  readonly restartMs: number;
  readonly budget: Budget | null;
}

export const noRestartLimits: RestartLimits = { startTimeoutMs: 0, restartMs: 0, budget: null };

/** Applies the defaults, and throws if an option is invalid. */
export function restartLimitsOf(options: RestartOptions & Pick<RolloutOptions, 'health'>): RestartLimits {
  const { command, minHealthyMs = 10_000, patienceMs = 30_000 } = options;
  const { startTimeoutMs = command ? 60_000 : 0, maxUnavailable = command && 1 } = options;
  const { waitMs = 0, stopTimeoutMs = 0 } = command ?? {};
  requireIntegers(0, { startTimeoutMs, minHealthyMs, waitMs, stopTimeoutMs });
  if (maxUnavailable === undefined) return { startTimeoutMs, restartMs: startTimeoutMs, budget: null };
  requireIntegers(1, { maxUnavailable, patienceMs });
  if (command === undefined && options.health === undefined)
    throw new TypeError(
      'maxUnavailable needs health or command, because nothing else shows that a version has started',
    );
  return {
    startTimeoutMs,
    restartMs: stopTimeoutMs + startTimeoutMs + minHealthyMs,
    budget: { maxUnavailable, startTimeoutMs, minHealthyMs, patienceMs, command },
  };
}

/** The pause before the next try of a version that has failed to start this many times in a row. */
export function tryBackoffMs({ patienceMs }: Budget, failures: number): number {
  return Math.min(10 * patienceMs, (patienceMs / 3) * 2 ** (failures - 1));
}

function requireIntegers(min: number, values: Readonly<Record<string, number>>): void {
  for (const [name, value] of Object.entries(values)) {
    if (!Number.isInteger(value) || value < min || value >= 2 ** 31)
      throw new TypeError(`${name} must be an integer of at least ${min} and below 2^31, but is ${value}`);
  }
}
