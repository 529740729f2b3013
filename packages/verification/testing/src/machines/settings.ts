import type { NodeId, RegionId } from '@skerry/base';
import { defaultClientLimits, type ClientLimits, type NodeSettings } from '@skerry/node';
import { defaultLimits, defaultTiming, type NodeLimits, type CoreOptions, type NodeTiming } from '@skerry/replica';

type CoreSetting =
  | 'partitionCount'
  | 'linkHasLog'
  | 'history'
  | 'voting'
  | 'initialRelease'
  | 'replication'
  | 'zone'
  | 'weight';

/** The settings with which a machine starts its node. Absent limits and timings have their production defaults. */
export interface MachineSettings extends Pick<CoreOptions, CoreSetting> {
  readonly cluster: string;
  /** The other regions. */
  readonly regions: readonly RegionId[];
  readonly timing?: Partial<NodeTiming> | undefined;
  readonly limits?: Partial<NodeLimits> | undefined;
  readonly clientLimits?: Partial<ClientLimits> | undefined;
  readonly bootstrapToken?: string | null | undefined;
}

export function nodeSettingsOf(settings: MachineSettings, region: RegionId, node: NodeId): NodeSettings {
  return {
    cluster: settings.cluster,
    region,
    node,
    partitions: settings.partitionCount,
    // A test that moves a clock wants the nodes to follow it, and the invariants must also hold when wrong times reach timestamps.
    timing: { ...defaultTiming, clockJumpMsMax: Number.MAX_SAFE_INTEGER, ...settings.timing },
    limits: { ...defaultLimits, ...settings.limits },
    clientLimits: { ...defaultClientLimits, ...settings.clientLimits },
    bootstrapToken: settings.bootstrapToken ?? null,
    secure: false,
    auditPrefixes: [],
    openRequestsPerSecond: null,
  };
}

/** These addresses exist only in the virtual network. */
export function urlsOf(node: NodeId): CoreOptions['urls'] {
  return { peerUrl: `ws://${node}/peer`, clientUrl: `ws://${node}/client`, adminUrl: `http://${node}/admin` };
}
