import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { nodejsOfCi, nodejsProgram } from './nodejs-versions.mjs';
import { cacheDirectory } from './process.mjs';

/**
 * A program that tests use. A node needs none of them.
 * @typedef {object} SystemProgram
 * @property {string} name
 * @property {string} tests The tests that are skipped without it.
 * @property {'Debian' | 'conda-forge' | 'Go' | 'PyPI' | 'Node.js'} source
 * @property {string} package
 * @property {boolean} [isReleaseOnly] Only `npm run test:release` needs it, so CI does not install it.
 * @property {boolean} [isService] Installing the package would enable a service.
 * @property {boolean} [isSecondBuild] The tests need this build in `.cache`, in addition to another program of that name.
 * @property {string} [variable] An environment variable that names another build of the program.
 */

/** @type {readonly SystemProgram[]} */
export const systemPrograms = [
  { name: 'cc', tests: 'stalled disks', source: 'Debian', package: 'gcc' },
  { name: 'curl', tests: 'HTTP clients', source: 'Debian', package: 'curl' },
  { name: 'git', tests: 'configuration repositories', source: 'Debian', package: 'git' },
  { name: 'jq', tests: "the example's token script and the chat webhook", source: 'Debian', package: 'jq' },
  { name: 'python3', tests: 'the Python example', source: 'Debian', package: 'python3-venv' },
  { name: 'go', tests: 'the Go example', source: 'Debian', package: 'golang-go', isReleaseOnly: true },
  { name: 'javac', tests: 'the Java example', source: 'Debian', package: 'default-jdk-headless', isReleaseOnly: true },
  {
    name: 'schemathesis',
    tests: 'the OpenAPI description',
    source: 'PyPI',
    package: 'schemathesis==4.32.5',
    isReleaseOnly: true,
  },
  { name: 'faketime', tests: 'wrong clocks', source: 'Debian', package: 'faketime', isReleaseOnly: true },
  { name: 'nft', tests: 'network partitions', source: 'Debian', package: 'nftables', isReleaseOnly: true },
  { name: 'fiu-run', tests: 'failing disks', source: 'Debian', package: 'fiu-utils' },
  { name: 'mkfs.ext4', tests: 'power cuts', source: 'Debian', package: 'e2fsprogs' },
  { name: 'xfs_io', tests: 'power cuts', source: 'Debian', package: 'xfsprogs' },
  { name: 'ip', tests: 'network namespaces', source: 'Debian', package: 'iproute2' },
  {
    name: 'chromium-headless-shell',
    tests: 'the console',
    source: 'Debian',
    package: 'chromium-headless-shell',
    variable: 'SKERRY_CHROMIUM',
  },
  { name: 'systemd-analyze', tests: 'the systemd unit', source: 'Debian', package: 'systemd' },
  { name: 'tini', tests: "the image's init process", source: 'Debian', package: 'tini' },
  {
    name: 'nats-server',
    tests: 'links over NATS',
    source: 'Go',
    package: 'github.com/nats-io/nats-server/v2@v2.15.3',
    variable: 'SKERRY_NATS_SERVER',
  },
  {
    name: 'nats-server',
    tests: 'the oldest version of NATS',
    source: 'Debian',
    package: 'nats-server',
    isService: true,
    isSecondBuild: true,
    isReleaseOnly: true,
  },
  { name: 'promtool', tests: 'alert rules', source: 'Debian', package: 'prometheus', isService: true },
  {
    name: 'prometheus',
    tests: 'the metrics gate',
    source: 'Debian',
    package: 'prometheus',
    isService: true,
    isReleaseOnly: true,
  },
  { name: 'nginx', tests: 'agents and HTTP failover', source: 'Debian', package: 'nginx', isService: true },
  { name: 'helm', tests: 'the Helm chart', source: 'conda-forge', package: 'kubernetes-helm' },
  { name: 'docker-compose', tests: 'the Compose files', source: 'conda-forge', package: 'docker-compose' },
  { name: 'actionlint', tests: "the example's workflow", source: 'conda-forge', package: 'actionlint' },
  { name: 'shellcheck', tests: "the example's workflow", source: 'conda-forge', package: 'shellcheck' },
  { name: 'git', tests: 'reftable repositories', source: 'conda-forge', package: 'git>=2.45', isSecondBuild: true },
  { name: 'age', tests: 'secrets', source: 'conda-forge', package: 'age' },
  { name: 'sops', tests: 'secrets', source: 'conda-forge', package: 'go-sops' },
  { name: nodejsProgram(nodejsOfCi), tests: 'the restart with a smaller heap', source: 'Node.js', package: nodejsOfCi },
];

/** @param {'system' | 'release'} tier */
export function programsOfTier(tier) {
  return systemPrograms.filter(({ isReleaseOnly }) => tier === 'release' || isReleaseOnly !== true);
}

/** Programs are unpacked here instead of being installed on the system. */
export const localPrefixes = {
  Debian: join(cacheDirectory, 'debian'),
  'conda-forge': join(cacheDirectory, 'conda'),
  Go: join(cacheDirectory, 'go'),
  PyPI: join(cacheDirectory, 'python'),
  'Node.js': join(cacheDirectory, 'nodejs'),
};

/** Makes the unpacked programs and the system's `sbin` directories visible to this process and its children. */
export function extendPath() {
  const debian = ['bin', 'sbin'].map((name) => join(localPrefixes.Debian, 'usr', name));
  const directories = [
    ...debian,
    ...[localPrefixes['conda-forge'], localPrefixes.PyPI].map((prefix) => join(prefix, 'bin')),
    localPrefixes['Node.js'],
    '/usr/sbin',
    '/sbin',
  ];
  // The pinned builds come first, because the system may have an old nats-server.
  process.env['PATH'] = [localPrefixes.Go, process.env['PATH'] ?? '', ...directories].join(delimiter);
}

/** @param {readonly SystemProgram[]} programs */
export function missingPrograms(programs) {
  return programs.filter(({ name, source, variable, isSecondBuild }) => {
    const prefix = isSecondBuild === true ? localPrefixes[source] : '';
    return !isOnPath(name, prefix) && !(variable && process.env[variable]);
  });
}

/**
 * @param {string} program
 * @param {string} [prefix] Only the directories that start with it count.
 */
export function isOnPath(program, prefix = '') {
  return (process.env['PATH'] ?? '').split(delimiter).some((directory) => {
    if (!directory.startsWith(prefix)) return false;
    try {
      accessSync(join(directory, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** @param {readonly SystemProgram[]} programs */
export function printMissing(programs) {
  for (const { name, source, package: from, tests } of programs)
    console.log(`${name} is missing (${source} package ${from}), so the tests of ${tests} are skipped.`);
}
