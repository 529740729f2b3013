import type { Cluster } from '@skerry/diagnosis';
import type { Chaos } from '../../io/chaos.ts';
import type { Databases } from '../../io/databases.ts';
import type { Nodes } from '../../io/nodes.ts';

export interface DemonstrationProps {
  readonly cluster: Cluster;
  readonly nodes: Nodes;
  readonly databases: Databases;
  readonly chaos: Chaos;
}
