import { execFile, type ExecFileException } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connect, type Client } from '@skerry/client';
import { freePorts } from '../../../lib/ports.ts';
import { withCluster, type Cluster, type ClusterOptions } from '../cluster.ts';
import { skerryBin, type RegionNode } from '../region-node.ts';
import type { Report } from '../scenario.ts';
import { MockIssuer } from './mock-issuer.ts';

export const bootstrapToken = 'the-bootstrap-token-of-this-scenario';
/** The time after which a call counts as hung. It is long because the machine may be busy. */
export const hungMs = 60_000;

const sizes = [3, 1];
const nodeNames = ['region-1-1', 'region-1-2', 'region-1-3', 'region-2-1'];

/** A new leader starts with new internal clients and empty tables, which hides faults of age. Neither a busy machine nor a write that spans a move of the clocks may cause an election. */
const stableLeaders = { electionTicksMin: 400, electionTicksMax: 600, storageStallMs: 100 * 86_400_000 };

/** The addresses of one node, and the token of a caller. */
export interface Target {
  readonly clientUrl: string;
  readonly etcdUrl: string;
  readonly consulUrl: string;
  readonly token: string;
}

/**
 * Connects a client whose calls stay in the target's region. After a failover from a slow node, a check would test
 * another region, and a write in flight would be undecided.
 */
export function connectNative({ clientUrl, token }: Target): Promise<Client> {
  return connect({ endpoints: [clientUrl], accessToken: token, failover: false });
}

/**
 * A region of three nodes and a region of one, with every API, access control and an identity provider. Keys that end
 * in `.json` have a schema, and each region is the lock region of the prefix `REGION/`.
 */
export class Deployment {
  readonly cluster: Cluster;
  readonly issuer: MockIssuer;
  /** Like the issuer's JWTs, this token may use all keys, and may not operate the cluster. */
  staticToken = '';

  constructor(cluster: Cluster, issuer: MockIssuer) {
    this.cluster = cluster;
    this.issuer = issuer;
  }

  async configure(): Promise<void> {
    const first = this.cluster.region(0).nodes[0] as RegionNode;
    const skerry = (line: string): Promise<string> => this.skerry(first, line.split(' '));
    await skerry('upgrade finalize');
    const schemaFile = join(this.cluster.folder, 'schema.json');
    writeFileSync(schemaFile, JSON.stringify({ type: 'object', properties: { release: { type: 'integer' } } }));
    await Promise.all([
      skerry('access role set shop --allow read,write,watch:'),
      skerry(`access issuer set corp --url ${this.issuer.url} --audience skerry`),
      this.skerry(first, ['schema', 'set', 'app', schemaFile, '--keys', '**.json']),
      ...this.cluster.regions.map(({ name }) => skerry(`lock-region set ${name}/ ${name} --timeout 60s`)),
    ]);
    const [created] = await Promise.all([
      skerry('access token create shop --role shop -o json'),
      skerry('access binding set shop --issuer corp --claim groups=shop --role shop'),
    ]);
    this.staticToken = (JSON.parse(created) as { readonly token: string }).token;
    await this.cluster.level();
  }

  async target(node: RegionNode, token: string): Promise<Target> {
    const { etcdUrl, consulUrl } = (await node.status(hungMs)) ?? {};
    if (etcdUrl === undefined || consulUrl === undefined) throw new Error(`${node.name} reports no etcd or Consul URL`);
    return { clientUrl: node.clientUrl, etcdUrl, consulUrl, token };
  }

  /** Runs the CLI as the administrator in the node's region, and resolves to its output. Rejects unless it exits with 0. */
  async skerry(node: RegionNode, args: readonly string[]): Promise<string> {
    const env = {
      ...process.env,
      SKERRY_ENDPOINTS: node.clientUrl,
      SKERRY_ACCESS_TOKEN: bootstrapToken,
      SKERRY_FAILOVER: 'false',
    };
    const { stdout } = await promisify(execFile)(process.execPath, [skerryBin, ...args], {
      env,
      timeout: 2 * hungMs,
    }).catch((error: ExecFileException) => {
      const ending = `skerry ${args.join(' ')} ended with ${error.signal ?? error.code}`;
      throw new Error(`${ending}: ${error.stderr}${error.stdout?.slice(-2_000)}`);
    });
    return stdout;
  }
}

/** Runs `use` with a configured deployment, and then stops it. */
export async function withDeployment(
  options: ClusterOptions,
  use: (deployment: Deployment) => Promise<Report>,
): Promise<Report> {
  const issuer = await MockIssuer.start();
  const timing = { ...stableLeaders, ...(options.settings?.['timing'] as object | undefined) };
  const settings = { bootstrapToken, ...options.settings, timing };
  // These ports are not 0, so that callers find a node again after its restart.
  const ports = await freePorts(2 * nodeNames.length);
  const env = (node: string): Record<string, string> => {
    const [etcd, consul] = ports.slice(2 * nodeNames.indexOf(node));
    return { SKERRY_ETCD_PORT: `${etcd}`, SKERRY_CONSUL_PORT: `${consul}` };
  };
  try {
    return await withCluster({ sizes, ...options, settings, env }, async (cluster) => {
      const deployment = new Deployment(cluster, issuer);
      await deployment.configure();
      return use(deployment);
    });
  } finally {
    issuer.stop();
  }
}
