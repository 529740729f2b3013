// Usage: node search.mjs wrong|right RUNS SEED... [--only NAME]
// Simulates each application of that kind from each seed, and prints a line of JSON with the failure, if there is one.
import { parseArgs } from 'node:util';
import { simulate } from '@skerry/testing';
import { regions, right, wrong } from './scenarios.mjs';

const { values, positionals } = parseArgs({ options: { only: { type: 'string' } }, allowPositionals: true });
const [kind, runs, ...seeds] = positionals;

for (const [name, scenario] of Object.entries(kind === 'wrong' ? wrong : right)) {
  if (name !== (values.only ?? name)) continue;
  for (const seed of seeds) {
    const failure = await simulate({ regions, runs: Number(runs), seed: Number(seed) }, scenario).then(
      () => null,
      (error) => ({ seed: error.seed, faults: error.faults, code: error.cause?.code, message: error.message }),
    );
    console.log(JSON.stringify({ name, failure }));
  }
}
