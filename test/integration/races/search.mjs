// Usage: node search.mjs wrong|right RUNS SEED... --recipes CODE [--only NAME]
// Simulates each application of that kind from each seed, and prints a line of JSON with the failure, if there is one.
// CODE declares the functions of docs/recipes.md.
import { parseArgs } from 'node:util';
import { simulate } from '@skerry/testing';
import { recipeScenarios } from './recipes.mjs';
import { regions, right, wrong } from './scenarios.mjs';

const options = { only: { type: 'string' }, recipes: { type: 'string' } };
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [kind, runs, ...seeds] = positionals;
const recipes = await recipeScenarios(values.recipes);

for (const [name, scenario] of Object.entries({ ...{ right, wrong }[kind], ...recipes[kind] })) {
  if (name !== (values.only ?? name)) continue;
  for (const seed of seeds) {
    const failure = await simulate({ regions, runs: Number(runs), seed: Number(seed) }, scenario).then(
      () => null,
      (error) => ({ seed: error.seed, faults: error.faults, code: error.cause?.code, message: error.message }),
    );
    console.log(JSON.stringify({ name, failure }));
  }
}
