// The parts of the release tier: their test files, what they need, and which files may run concurrently.
import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { compileTestProgram } from './build.mjs';
import { installCompatPrograms, programsNeededBy } from './compat.mjs';
import { noTests } from './counts.mjs';
import { installNewestNode, installNodejs } from './install-programs.mjs';
import { nodejsMatrix } from './nodejs-versions.mjs';
import { root } from './process.mjs';
import { countsByFile } from './report.mjs';
import { runCounted } from './steps.mjs';
import { filesOfKind, readmeExamples } from './test-files.mjs';
import { buildPreviousRelease } from './tiers.mjs';
import { vitestReport } from './vitest.mjs';

/**
 * @import { Counts } from './counts.mjs'
 * @typedef {(results: ReadonlyMap<string, Counts>) => void} OnResults
 * @typedef {object} Part
 * @property {string} summary
 * @property {readonly string[]} items What passes or fails separately: test files, or the name of one command.
 * @property {(items: readonly string[]) => Promise<Counts>} [prepare] Installs or builds what these items need.
 * @property {(items: readonly string[], onResults: OnResults) => Promise<void>} run
 */

/**
 * These files fill two cores, or have calls that must not time out, so nothing runs beside them. The processes of the
 * aging scenario read a file whenever they read a clock. The bundlers' test also replaces the tarballs that another file installs.
 */
const needsWholeMachine =
  /^test\/integration\/(?:containers\/|fleet\/|versions\/|packages\/bundlers\.|scenarios\/(?:age|failover)\.)/;

/** The seed of CI is 1. */
const propertySeeds = ['2', '3'];

/** @returns {ReadonlyMap<string, Part>} */
export function releaseParts() {
  let unclaimed = filesOfKind('release');
  /**
   * A part with the release tests whose paths match, unless an earlier part has them.
   * @param {RegExp} pattern
   * @param {string} summary
   * @returns {Part}
   */
  const ofFiles = (pattern, summary) => {
    const items = unclaimed.filter((file) => pattern.test(file));
    unclaimed = unclaimed.filter((file) => !pattern.test(file));
    return { summary, items, run: runFiles };
  };
  /** @type {Record<string, Part>} */
  const parts = {
    seeds: ofFiles(
      /^packages\/\w+\/(?:raft|crdt|replica|simulator|checkers|client)\//,
      'more seeds and larger sizes in virtual time',
    ),
    properties: {
      summary: 'the property tests with other seeds',
      items: propertySeeds,
      run: runProperties,
    },
    node: ofCommand("the README's examples on the newest Node.js", onNewestNode),
    runtimes: {
      ...ofFiles(/^test\/integration\/runtimes\//, 'a secured node and an agent on old and new versions of Node.js'),
      prepare: installNodejsMatrix,
    },
    clients: {
      ...ofFiles(
        /^test\/compat\//,
        'etcd and Consul tools, differential tests against the real servers, and file watchers',
      ),
      prepare: async (files) => installCompatPrograms(await programsNeededBy(files)),
    },
    versions: {
      ...ofFiles(
        /^test\/integration\/versions\//,
        'the programs of the previous release, and the migration of older data',
      ),
      prepare: () => buildPreviousRelease(),
    },
    faults: ofFiles(/^test\/integration\/scenarios\//, 'the fault scenarios that CI does not run'),
    fleet: ofFiles(
      /^test\/integration\/fleet\//,
      'thousands of instances, 24 regions and 200 prefixes, with time limits',
    ),
    http: ofFiles(/^test\/integration\/http\//, 'schemathesis, and the Go and Java examples'),
    monitoring: ofFiles(/^test\/integration\/monitoring\//, 'the metrics gate and the alerts, with a real Prometheus'),
    containers: ofFiles(
      /^test\/integration\/containers\//,
      "the image, Compose, systemd, SSH, and the chart and the manual's pods on a kubelet",
    ),
    system: ofFiles(/^/, 'all other tests of scale, of real faults and of third-party programs'),
    kubernetes: ofCommand('every row of the Kubernetes scenario on 1.34, with its time limits', onKubernetes),
  };
  return new Map(Object.entries(parts).filter(([, { items }]) => items.length > 0));
}

/**
 * @param {string} summary
 * @param {() => Promise<Counts>} command
 * @returns {Part}
 */
function ofCommand(summary, command) {
  return {
    summary,
    items: ['command'],
    run: async (_, onResults) => onResults(new Map([['command', await command()]])),
  };
}

/** @type {Part['run']} */
async function runFiles(files, onResults) {
  const alone = files.filter((file) => needsWholeMachine.test(file));
  const together = files.filter((file) => !needsWholeMachine.test(file));
  for (const group of [together, ...alone.map((file) => [file])]) {
    if (group.length === 0) continue;
    const { counts, report } = await vitestReport(['--project=release', ...group]);
    onResults(countsByFile(group, report, counts));
  }
}

/** @type {Part['run']} */
async function runProperties(seeds, onResults) {
  const files = filesOfKind('virtual').filter((file) =>
    readFileSync(join(root, file), 'utf8').includes("'fast-check'"),
  );
  for (const seed of seeds) {
    console.log(`PROPERTY_SEED=${seed}`);
    const { counts } = await vitestReport(files, { env: { PROPERTY_SEED: seed } });
    onResults(new Map([[seed, counts]]));
  }
}

async function onNewestNode() {
  const bin = await installNewestNode();
  const env = { PATH: [bin, process.env['PATH']].join(delimiter) };
  return runCounted([join(bin, 'node'), 'infra/run.mjs', 'test', readmeExamples], { env });
}

/** @returns {Promise<Counts>} */
async function installNodejsMatrix() {
  const { supported, refused } = nodejsMatrix();
  for (const build of [...supported, ...refused]) await installNodejs(build);
  return noTests;
}

async function onKubernetes() {
  return runCounted([process.execPath, await compileTestProgram('scenarios'), 'kubernetes', '--only', '1.34']);
}
