import { test } from 'vitest';
import { nodejsOfCi } from '../../../infra/lib/nodejs-versions.mjs';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import { expectSecuredDelivery, onNodejs, withMemoryLimit, writeSettings } from './secured-node.ts';

test('a node that restarts with a smaller heap keeps the token and TLS settings of its environment', (context) =>
  expectSecuredDelivery(nodejsOfCi, context));

test('a node under a memory limit reads its settings from an inherited descriptor', async (context) => {
  const place = onNodejs(nodejsOfCi, context);
  const wrapper = [...withMemoryLimit(context), 'sh', '-c', 'exec "$@" 3< node.json', 'sh'];
  await writeSettings(place.cwd);
  await killedAtEnd(startNodeProgram(['--config', '/dev/fd/3'], { ...place, wrapper })).prints('node started');
});
