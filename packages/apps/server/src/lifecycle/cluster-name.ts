import { defaultClusterName } from '../config/fields.ts';

/** The warning for a node that creates a region, or null. A data directory keeps its cluster's name, so later is too late. */
export function defaultNameWarning(cluster: string): string | null {
  if (cluster !== defaultClusterName) return null;
  return (
    `creating a region with the default cluster name "${cluster}", so clients and agents cannot tell this cluster from others ` +
    'with that name. For a new cluster, start all nodes with empty data directories and a unique --cluster NAME'
  );
}
