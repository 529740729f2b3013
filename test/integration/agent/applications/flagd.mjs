// Evaluates the flag `release` through OpenFeature, as the agent's manual shows, and prints each new value.
import { FlagdProvider } from '@openfeature/flagd-provider';
import { OpenFeature } from '@openfeature/server-sdk';

const provider = new FlagdProvider({ resolverType: 'in-process', offlineFlagSourcePath: process.argv[2] ?? '' });
await OpenFeature.setProviderAndWait(provider);

let last = '';
setInterval(async () => {
  const release = await OpenFeature.getClient().getStringValue('release', 'unknown');
  if (release !== last) console.log((last = release));
}, 50);
