import { checkOptions } from '@skerry/base';
import type { CommandOptions, FollowPrefixOptions, RolloutOptions } from '../instance-types.ts';
import type { ConfigOptions } from './config-types.ts';

const rolloutNames: readonly (keyof RolloutOptions)[] = [
  'prefix',
  'instance',
  'health',
  'healthIntervalMs',
  'healthTimeoutMs',
  'healthMisses',
  'runtime',
];
const configNames: readonly (keyof ConfigOptions<unknown>)[] = [
  'key',
  'prefix',
  'schema',
  'format',
  'cache',
  'decrypt',
  'decryptTimeoutMs',
  'consistent',
  'rollout',
  'startTimeoutMs',
  'signal',
  'onProblem',
];
const commandNames: readonly (keyof CommandOptions)[] = ['waitMs', 'stopTimeoutMs', 'isRunning', 'onEnd'];
const followNames: readonly (keyof FollowPrefixOptions)[] = [
  ...rolloutNames,
  'startTimeoutMs',
  'maxUnavailable',
  'minHealthyMs',
  'patienceMs',
  'command',
  'layers',
  'initial',
  'initialName',
  'initialWaitMs',
  'memory',
  'keepCluster',
  'decrypt',
  'decryptFormats',
  'initialPlaintext',
  'consistent',
  'register',
  'check',
  'activate',
  'restarts',
  'keep',
  'withdraw',
  'verify',
  'verifyIntervalMs',
  'onStatus',
  'onProblem',
  'onResolved',
];

export function checkConfigOptions<T>(options: ConfigOptions<T>): void {
  checkOptions('bindConfig()', options, configNames);
  checkOptions('The option rollout of bindConfig()', options.rollout, rolloutNames);
}

export function checkFollowOptions(options: FollowPrefixOptions): void {
  checkOptions('followPrefix()', options, followNames);
  checkOptions('The option command of followPrefix()', options.command, commandNames);
}
