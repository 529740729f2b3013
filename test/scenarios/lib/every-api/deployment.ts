import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { startCli } from '../../../support/harness/cli.ts';
import { withCluster, type Cluster, type ClusterOptions } from '../../../support/harness/cluster.ts';
import type { RegionNode } from '../../../support/harness/node.ts';
import type { Report } from '../scenario.ts';
import { MockIssuer } from './mock-issuer.ts';

export const bootstrapToken = 'the-bootstrap-token-of-this-scenario';
/** The time after which a call counts as hung. It is long because the machine may be busy. */
export const hungMs = 60_000;

const sizes = [3, 1];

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
    const env = { SKERRY_ENDPOINTS: node.clientUrl, SKERRY_ACCESS_TOKEN: bootstrapToken, SKERRY_FAILOVER: 'false' };
    const command = startCli(args, { env, isAttached: true });
    const timer = setTimeout(() => command.signal('SIGTERM'), 2 * hungMs);
    const { code, stdout, stderr } = await command.ended;
    clearTimeout(timer);
    if (code !== 0) throw new Error(`skerry ${args.join(' ')} ended with ${code}: ${stderr}${stdout.slice(-2_000)}`);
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
  try {
    return await withCluster({ sizes, ...options, settings, frontEnds: ['etcd', 'consul'] }, async (cluster) => {
      const deployment = new Deployment(cluster, issuer);
      await deployment.configure();
      return use(deployment);
    });
  } finally {
    issuer.stop();
  }
}
