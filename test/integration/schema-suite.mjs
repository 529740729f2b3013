import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const usage = `Runs the required tests of the JSON Schema Test Suite through a node.

Usage: node test/integration/schema-suite.mjs --url URL [--token TOKEN] [--verbose] DIRECTORY

  DIRECTORY   a clone of https://github.com/json-schema-org/JSON-Schema-Test-Suite
  --url       the client port of a node of a disposable cluster, such as http://127.0.0.1:7110
  --token     a token with the rights operate and write, if the cluster needs one
  --verbose   also print why each schema was refused

The script replaces the schema "schema-suite" and writes keys under schema-suite/. A test is passed if the node's verdict is the
suite's, wrong if it is not, and refused if the node does not accept its schema. The exit code is 1 if a test is wrong.`;

/** Most of the suite's schemas leave their draft to the directory's name. */
const drafts = {
  draft4: 'http://json-schema.org/draft-04/schema#',
  draft7: 'http://json-schema.org/draft-07/schema#',
  'draft2020-12': 'https://json-schema.org/draft/2020-12/schema',
};

/**
 * @typedef {{ description: string, schema: object | boolean, tests: { description: string, data: unknown, valid: boolean }[] }} Group
 * @typedef {{ passed: number, wrong: number, refused: number }} Counts
 */

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    url: { type: 'string' },
    token: { type: 'string' },
    verbose: { type: 'boolean' },
    help: { type: 'boolean' },
  },
});
const [suite] = positionals;
if (options.help || suite === undefined || options.url === undefined) {
  console.log(usage);
  process.exit(options.help ? 0 : 2);
}

let groups = 0;
for (const [draft, uri] of Object.entries(drafts)) {
  const directory = join(suite, 'tests', draft);
  const total = { passed: 0, wrong: 0, refused: 0 };
  for (const file of readdirSync(directory).filter((name) => name.endsWith('.json'))) {
    const counts = { passed: 0, wrong: 0, refused: 0 };
    for (const group of JSON.parse(readFileSync(join(directory, file), 'utf8'))) await runGroup(group, uri, counts);
    print(`${draft}/${file}`, counts);
    total.passed += counts.passed;
    total.wrong += counts.wrong;
    total.refused += counts.refused;
  }
  print(`${draft} in total`, total);
  console.log();
  if (total.wrong > 0) process.exitCode = 1;
}

/**
 * @param {Group} group
 * @param {string} uri
 * @param {Counts} counts
 */
async function runGroup({ description, schema, tests }, uri, counts) {
  // Each group has a key of its own, so that a node that still had the previous schema would accept every value, and be noticed.
  const key = `schema-suite/${groups++}`;
  const text = JSON.stringify(typeof schema === 'boolean' ? schema : { $schema: uri, ...schema });
  const refusal = await put(
    '/v1/schemas/schema-suite?allowExisting=true',
    { keys: [key], format: 'json', schema: text },
    400,
  );
  if (refusal !== null) {
    counts.refused += tests.length;
    if (options.verbose) console.log(`  refused: ${description}: ${refusal}`);
    return;
  }
  for (const test of tests) {
    const violation = await put(`/v1/kv/${encodeURIComponent(key)}`, test.data, 422);
    const isRight = (violation === null) === test.valid;
    counts[isRight ? 'passed' : 'wrong']++;
    if (!isRight) console.log(`  wrong: ${description}: ${test.description}: ${violation ?? 'accepted'}`);
  }
}

/**
 * Resolves to null on success, and to the response's body if its status is `refusedStatus`.
 * @param {string} path
 * @param {unknown} body
 * @param {number} refusedStatus
 */
async function put(path, body, refusedStatus) {
  const headers = {
    'content-type': path.startsWith('/v1/kv/') ? 'application/octet-stream' : 'application/json',
    ...(options.token !== undefined && { authorization: `Bearer ${options.token}` }),
  };
  const response = await fetch(new URL(path, options.url), { method: 'PUT', headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (response.ok) return null;
  if (response.status === refusedStatus) return text;
  throw new Error(`PUT ${path} failed with status ${response.status}: ${text}`);
}

/**
 * @param {string} name
 * @param {Counts} counts
 */
function print(name, { passed, wrong, refused }) {
  console.log(`${name.padEnd(48)} ${passed} passed, ${wrong} wrong, ${refused} refused`);
}
