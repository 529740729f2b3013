import * as config from '@skerry/config';
import * as delivery from '@skerry/delivery';
import { rateLimitStore, sessionStore } from '@skerry/express';
import { election, getLastLog, lock, mirror } from '@skerry/recipes';
import { expect, test } from 'vitest';

/** Stands for the client and for all other arguments, so that a call fails differently if it uses one before the check. */
const untouched = new Proxy({}, { get: () => expect.unreachable('the call used an argument') }) as never;
const unknown = { dryRun: true } as never;
const elected = (scope: 'region' | 'global'): ReturnType<typeof election> => election(untouched, 'e', 'me', { scope });

const calls: Record<string, () => unknown> = {
  lock: () => lock(untouched, 'l', unknown),
  election: () => election(untouched, 'e', 'me', unknown),
  campaign: () => elected('global').campaign(unknown),
  leader: () => elected('region').leader(unknown),
  observe: () => elected('region').observe(unknown),
  getLastLog: () => getLastLog(untouched, 'server', '', unknown),
  mirror: () => mirror(untouched, 'k/', unknown),
  sessionStore: () => sessionStore({ Store: Object }, untouched, unknown),
  rateLimitStore: () => rateLimitStore(untouched, unknown),
  bindConfig: () => config.bindConfig(untouched, unknown),
  followPrefix: () => config.followPrefix(untouched, unknown),
  storedDigests: () => config.storedDigests(untouched, unknown),
  apply: () => delivery.apply(untouched, untouched, unknown),
  applyRepository: () => delivery.applyRepository(untouched, untouched, unknown),
  removePrefix: () => delivery.removePrefix(untouched, untouched, unknown),
  promoteRollout: () => delivery.promoteRollout(untouched, 'app/', unknown),
  followOverview: () => delivery.followOverview(untouched, unknown),
  readDirectory: () => delivery.readDirectory('config', unknown),
};

const nested: Record<string, () => unknown> = {
  'rollout of bindConfig': () => config.bindConfig(untouched, { rollout: unknown } as never),
  'command of followPrefix': () => config.followPrefix(untouched, { command: unknown } as never),
  'settings of startRollout': () => delivery.startRollout(untouched, untouched, { settings: unknown }),
  'rollout of readRepository': () => delivery.readRepository('skerry.yaml', { rollout: unknown }),
};

test.for(Object.entries({ ...calls, ...nested }))('%s refuses an unknown option at once', async ([name, call]) => {
  const result = (async () => call())();
  await expect(result).rejects.toThrow(TypeError);
  await expect(result).rejects.toThrow(`${name}() has no option "dryRun"`);
});
