import { afterAll, beforeAll } from 'vitest';
import { compatTest, targetOf } from '../lib/scenario.ts';
import { Skerry } from '../lib/skerry.ts';
import { testExpiryInNodeLibraries, testNodeLibraries } from './node-libraries.ts';

let skerry: Skerry;

beforeAll(async () => {
  skerry = await Skerry.start();
});
afterAll(() => skerry.stop());

testNodeLibraries((protocol, row, body) =>
  compatTest(row, 'skerry', (sandbox) => body(sandbox, targetOf(skerry.endpoints(protocol)))),
);
testExpiryInNodeLibraries(() => skerry);
