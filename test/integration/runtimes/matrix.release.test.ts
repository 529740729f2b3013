import { expect, test } from 'vitest';
import { nodejsMatrix } from '../../../infra/lib/nodejs-versions.mjs';
import { startAgent } from '../../support/harness/cli.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import { expectSecuredDelivery, onNodejs } from './secured-node.ts';

const { supported, refused } = nodejsMatrix();

test.for(supported)('a secured node and an agent deliver a change on Node.js $version', ({ version }, context) =>
  expectSecuredDelivery(version, context),
);

test.for(refused)('a node and an agent refuse to start on Node.js $version', async ({ version }, context) => {
  const place = onNodejs(version, context);
  for (const start of [startNodeProgram, startAgent]) {
    const { code, stderr } = await start([], place).ended;
    expect(stderr).toMatch(new RegExp(`^skerry: Node.js ${version} .*Install.*\n$`));
    expect(code).toBe(1);
  }
});
