// The first process of the test bed's namespaces. When it exits, the kernel ends all other processes and drops all mounts.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { delimiter, join, relative } from 'node:path';
import { skerryBin } from '../../support/harness/cli.ts';
import { inParallel } from '../lib/in-parallel.ts';
import type { Report } from '../lib/scenario.ts';
import { imageTagOf } from './chart.ts';
import { apiAddress } from './cluster/api.ts';
import { startCertManager } from './cluster/cert-manager.ts';
import { defineResource, startControlPlane } from './cluster/control-plane.ts';
import { imageRepository, Kubelet } from './cluster/kubelet.ts';
import { Network, resolvConf } from './cluster/network.ts';
import { prioritize } from './cluster/processes.ts';
import { rows } from './rows/index.ts';
import { Trial, type Cluster, type Row } from './trial.ts';
import { packagePath } from '../../support/package-path.mjs';

export interface BedOptions {
  readonly repository: string;
  readonly checkouts: Cluster['checkouts'];
  readonly programs: string;
  /** Receives the logs and `report.json`. */
  readonly logs: string;
  readonly rows: readonly string[];
  /** The caller's network namespace, which this process must not share. */
  readonly outerNetwork: string;
}

/** A row can keep a slow core busy. With more rows than cores, pods wait for a CPU, which lengthens the measured gaps. */
const concurrentRows = Math.min(3, availableParallelism());

const options = JSON.parse(process.argv[2] ?? '') as BedOptions;
if (process.pid !== 1 || readlinkSync('/proc/self/ns/net') === options.outerNetwork)
  throw new Error('the test bed changes addresses and mounts, so it needs its own namespaces: use npm run faults');

const cluster = await startCluster(options);
prioritize(process.pid);
const chosen = rows.filter(({ name }) => options.rows.includes(name));
const reports = await inParallel({ count: chosen.length, open: concurrentRows }, (index) =>
  new Trial(cluster, chosen[index] as Row).run(),
);
const report: Report = {
  figures: reports.flatMap(({ figures }) => figures),
  violations: reports.flatMap(({ violations }) => violations),
};
writeFileSync(join(options.logs, 'report.json'), JSON.stringify(report));
process.exit(0);

async function startCluster({ repository, checkouts, programs, logs }: BedOptions): Promise<Cluster> {
  const state = join(logs, 'state');
  mkdirSync(state);
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', state]);
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  // The loopback device takes every address of these two ranges, for Services and for pods.
  for (const range of [`${apiAddress}/16`, '10.244.0.1/16']) execFileSync('ip', ['address', 'add', range, 'dev', 'lo']);
  writeFileSync(join(state, 'resolv.conf'), resolvConf('default'));
  execFileSync('mount', ['--bind', join(state, 'resolv.conf'), '/etc/resolv.conf']);

  const directories = { programs, state, logs };
  const api = await startControlPlane(directories);
  // Most of a run is spent waiting for the DNS cache. CoreDNS keeps records for 30 s by default.
  const network = await Network.start(api, 30_000);
  const images = { [imageTagOf(repository)]: { directory: repository, command: relative(repository, skerryBin) } };
  for (const directory of Object.values(checkouts))
    images[imageTagOf(directory)] = {
      directory,
      command: relative(directory, packagePath(directory, 'cli', 'bin/skerry.mjs')),
    };
  const kubelet = await Kubelet.start({ ...directories, api, network, images });
  await startCertManager(api, state);
  for (const kind of ['ServiceMonitor', 'PrometheusRule'])
    await defineResource(api, 'monitoring.coreos.com', { kind, scope: 'Namespaced' });
  const say = (line: string): void => void process.stdout.write(`${line}\n`);
  say(`the control plane started in ${Math.round(process.uptime())} s`);
  return {
    ...directories,
    api,
    network,
    kubelet,
    repository,
    checkouts,
    env: operatorEnvironment(state, programs),
    say,
  };
}

/** The API server cannot forward `kubectl exec` without a real kubelet, so a wrapper runs it in the container directly. */
function operatorEnvironment(state: string, programs: string): NodeJS.ProcessEnv {
  const bin = join(state, 'bin');
  mkdirSync(bin);
  const kubectl = `if [ "$1 $3 $5" = '-n exec --' ]; then script="${state}/exec/$2_$4"; shift 5; exec sh "$script" "$@"; fi
exec "${programs}/kubectl" "$@"`;
  const scripts = { kubectl, skerry: `exec "${process.execPath}" "${skerryBin}" "$@"` };
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const PATH = [bin, programs, process.env['PATH']].join(delimiter);
  return { PATH, HOME: join(state, 'operator'), KUBECONFIG: join(state, 'kubeconfig'), IMAGE: imageRepository };
}
