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
  readonly node: (name: string) => string;
}

export function clusterPaths(root: string): ClusterPaths {
  return {
    root,
    authority: join(root, 'ca'),
    caCertificate: join(root, 'ca.pem'),
    profile: join(root, 'operator.json'),
    deployScript: join(root, 'deploy.sh'),
    hosts: join(root, 'hosts'),
    node: (name) => join(root, 'nodes', name),
  };
}
