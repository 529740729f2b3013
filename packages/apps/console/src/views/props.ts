import type { Cluster } from '@skerry/diagnosis';
import type { Databases } from '../io/databases.ts';
import type { Nodes } from '../io/nodes.ts';
import type { Fleet } from '../model/fleet.ts';
import type { Incidents } from '../model/incidents/tracker.ts';

export interface ViewProps {
  readonly cluster: Cluster;
  readonly incidents: Incidents;
  readonly fleet: Fleet;
  readonly nodes: Nodes;
  readonly databases: Databases;
  /** The part of the route after the name of the view. */
  readonly rest: string;
}
