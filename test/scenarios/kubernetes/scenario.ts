import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, readlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { skerryBin } from '../../support/harness/cli.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import type { BedOptions } from './main.ts';
import { rows } from './rows/index.ts';
import type { Row } from './trial.ts';
import { checkoutOf, whyNoBuilds, type Release } from '../../support/harness/builds.ts';
import { report, tooSlow, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';

/** Each Kubernetes version runs with another major version of Helm, because Helm 4 applies changes differently. */
const helmVersions = { '1.33': '3', '1.34': '4' } as const;
type Version = keyof typeof helmVersions;

const repository = resolve(skerryBin, '../../..');
const installMsMax = 600_000;
const namespaces = ['--net', '--mount', '--pid', '--mount-proc', '--kill-child'];

export const kubernetes: Scenario = {
  name: 'kubernetes',
  summary: 'the Helm chart and its manual page on Kubernetes 1.33 and 1.34, under a write load',
  trials: 1,
  async run(context) {
    if (spawnSync('unshare', [...namespaces, 'true']).status !== 0)
      return { figures: [], violations: [], skipped: 'creating namespaces needs Linux and root' };
    const plan = planOf(context);
    if (plan.length === 0)
      return report([], [`--only matches none of: 1.33, 1.34, ${rows.map(({ name }) => name).join(', ')}`]);
    const [earlier] = plan.flatMap(([, chosen]) => chosen.flatMap(({ from }) => from ?? []));
    let skipped = earlier === undefined ? null : whyNoBuilds(earlier);
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const reports: Report[] = [];
    for (const [version, chosen] of plan) {
      const programs = await install(version, context);
      if (programs === null) {
        skipped = `installing Kubernetes ${version} needs micromamba`;
        continue;
      }
      for (let trial = 0; trial < context.trials; trial++)
        reports.push(await runBed(version, { programs, rows: chosen }, context));
    }
    return {
      figures: reports.flatMap(({ figures }) => figures),
      violations: reports.flatMap(({ violations }) => violations),
      ...(skipped === null ? {} : { skipped }),
    };
  },
};

/** `--only` takes comma-separated texts, each of which is matched against `VERSION ROW`. */
function planOf({ only = '' }: ScenarioContext): [Version, Row[]][] {
  const texts = only.split(',');
  return (Object.keys(helmVersions) as Version[])
    .map((version): [Version, Row[]] => [
      version,
      rows.filter(({ name }) => texts.some((text) => `${version} ${name}`.includes(text))),
    ])
    .filter(([, chosen]) => chosen.length > 0);
}

/** Resolves to the directory of the programs, which the first run downloads; null if that is impossible. */
async function install(version: Version, { say }: ScenarioContext): Promise<string | null> {
  const prefix = join(repository, '.cache', `kubernetes-${version}`);
  const programs = join(prefix, 'bin');
  if (['etcd', 'kube-apiserver', 'kubectl', 'helm'].every((name) => existsSync(join(programs, name)))) return programs;
  if (spawnSync('micromamba', ['--version']).status !== 0) return null;
  say(`installing Kubernetes ${version} from conda-forge in ${prefix}`);
  const packages = [
    `kubernetes-server=${version}`,
    `kubernetes-client=${version}`,
    `kubernetes-helm=${helmVersions[version]}`,
    'etcd',
  ];
  const flags = ['--yes', '--quiet', '--prefix', prefix, '--override-channels', '--channel', 'conda-forge'];
  await promisify(execFile)('micromamba', ['create', ...flags, ...packages], { timeout: installMsMax });
  return programs;
}

async function runBed(
  version: Version,
  chosen: { readonly programs: string; readonly rows: readonly Row[] },
  { say }: ScenarioContext,
): Promise<Report> {
  const logs = createTestDirectory(`kubernetes-${version}`);
  const checkouts: Partial<Record<Release, string>> = {};
  for (const { from } of chosen.rows) if (from !== undefined) checkouts[from] = await checkoutOf(from);
  const options: BedOptions = {
    programs: chosen.programs,
    rows: chosen.rows.map(({ name }) => name),
    repository,
    checkouts,
    logs,
    outerNetwork: readlinkSync('/proc/self/ns/net'),
  };
  const main = fileURLToPath(new URL('./main.js', import.meta.url));
  const bed = spawn('unshare', [...namespaces, process.execPath, main, JSON.stringify(options)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const kill = (): void => void bed.kill('SIGKILL');
  process.once('exit', kill);
  createInterface(bed.stdout).on('line', (line) => say(`${version} ${line}`));
  const [code] = (await once(bed, 'close')) as [number | null];
  process.off('exit', kill);
  if (code !== 0) return report([], [`${version}: the test bed exited with code ${code}; the logs are in ${logs}`]);

  const result = JSON.parse(readFileSync(join(logs, 'report.json'), 'utf8')) as Report;
  if (result.violations.length + tooSlow(result).length === 0) removeTestDirectory(logs);
  else say(`the logs are in ${logs}`);
  return report(
    result.figures.map((figure) => ({ ...figure, name: `${version} ${figure.name}` })),
    result.violations.map((violation) => `${version} ${violation}`),
  );
}
