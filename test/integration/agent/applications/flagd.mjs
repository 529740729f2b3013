// Evaluates the flag `release` through OpenFeature, as the agent's manual shows, and prints each new value.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { setTimeout as delay } from 'node:timers/promises';
import { FlagdProvider } from '@openfeature/flagd-provider';
import { OpenFeature } from '@openfeature/server-sdk';

// The provider polls with the default interval of `watchFile`, five seconds, and has no option for it.
const { watchFile } = fs;
Reflect.set(fs, 'watchFile', (/** @type {string} */ path, /** @type {fs.StatsListener} */ listener) =>
  watchFile(path, { interval: 20 }, listener),
);
syncBuiltinESMExports();

const provider = new FlagdProvider({ resolverType: 'in-process', offlineFlagSourcePath: process.argv[2] ?? '' });
await OpenFeature.setProviderAndWait(provider);

for (let last = ''; ; await delay(50)) {
  const release = await OpenFeature.getClient().getStringValue('release', 'unknown');
  if (release !== last) console.log((last = release));
}
