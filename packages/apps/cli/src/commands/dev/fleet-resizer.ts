import type { Credentials } from '../../shared/cluster/credentials.ts';
import type { ControlAnswer } from './control.ts';
import type { Fleet } from './fleet.ts';
import { adminUrl, clientUrl, peerUrl, type DevNode } from './layout.ts';
import { requireNoMember, type MembersQuery } from './membership.ts';
import { requireFreePorts } from './ports.ts';
import type { Supervisor } from './supervisor.ts';

export interface FleetResizerOptions {
  readonly fleet: Fleet;
  readonly supervisor: Supervisor;
  readonly askMembers: MembersQuery;
  readonly credentials: Credentials;
  /** Creates whatever a node needs before it starts, such as its certificate. */
  readonly prepare: (node: DevNode) => Promise<unknown>;
  readonly onChange: () => void;
}

/** Starts nodes that can then join a region, and stops nodes that have left it. Requests run one at a time. */
export class FleetResizer {
  readonly #options: FleetResizerOptions;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: FleetResizerOptions) {
    this.#options = options;
  }

  add(region: string): Promise<ControlAnswer> {
    const { fleet, supervisor, prepare, onChange } = this.#options;
    return this.#serialize(async () => {
      const node = fleet.next(region);
      await requireFreePorts([node]);
      await prepare(node);
      supervisor.add(node);
      fleet.add(node);
      onChange();
      return {
        started: { node: node.name, peerUrl: peerUrl(node), clientUrl: clientUrl(node), adminUrl: adminUrl(node) },
      };
    });
  }

  remove(name: string): Promise<ControlAnswer> {
    const { fleet, supervisor, askMembers, credentials, onChange } = this.#options;
    return this.#serialize(async () => {
      const node = fleet.requireAdded(name);
      const { nodes = [] } = fleet.regions.find((region) => region.name === node.region) ?? {};
      const others = nodes.filter((other) => other.name !== name && supervisor.state(other.name).state === 'running');
      await requireNoMember(node, others, { askMembers, credentials });
      await supervisor.remove(name);
      fleet.remove(node);
      onChange();
      return {};
    });
  }

  /** Serializes changes, because two concurrent additions would pick the same node name and ports. */
  #serialize(change: () => Promise<ControlAnswer>): Promise<ControlAnswer> {
    const done = this.#last.then(change);
    this.#last = done.catch(() => {});
    return done;
  }
}
