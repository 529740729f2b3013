import { join } from 'node:path';

/** The layout of the directory that `skerry cluster init` creates. */
export interface ClusterPaths {
  readonly root: string;
  /** The directory of `skerry certs create`, with the CA's key. Nothing else needs it, so it can be kept offline. */
  readonly authority: string;
  readonly caCertificate: string;
  readonly profile: string;
  readonly deployScript: string;
  readonly hosts: string;
  /** The parents of the servers' directories. `deploy.sh` knows them too. */
  readonly nodes: string;
  readonly natsServers: string;
  /** The directories of removed servers move here, because a trial keeps its data in them. Their names stay in use. */
  readonly removed: string;
  readonly node: (name: string) => string;
  readonly natsServer: (name: string) => string;
}

export function clusterPaths(root: string): ClusterPaths {
  return {
    root,
    authority: join(root, 'ca'),
    caCertificate: join(root, 'ca.pem'),
    profile: join(root, 'operator.json'),
    deployScript: join(root, 'deploy.sh'),
    hosts: join(root, 'hosts'),
    nodes: join(root, 'nodes'),
    natsServers: join(root, 'nats'),
    removed: join(root, 'removed'),
    node: (name) => join(root, 'nodes', name),
    natsServer: (name) => join(root, 'nats', name),
  };
}
