import { nodeId, regionId } from '@skerry/base';
import { DirectLink } from '@skerry/link-direct';
import { cryptoRandom } from '../runtime/random.ts';
import type { MakeLink } from './node-link.ts';

/** Creates a link between regions over WebSockets, which the peer listener accepts. */
export const makeDirectLink: MakeLink = (config, events, log, certificates) => {
  const link = new DirectLink({
    cluster: config.cluster,
    region: regionId(config.region),
    node: nodeId(config.node),
    partitionCount: config.partitions,
    limits: config.linkLimits,
    certificates,
    random: cryptoRandom(),
    events,
    // A removal lasts until an operator acts.
    note: (fields, text) => log[fields['code'] === 'REGION_REMOVED' ? 'warn' : 'info'](fields, text),
  });
  return {
    link,
    upgrade: (request, socket, head) => link.handleUpgrade(request, socket, head),
    refusals: () => link.refusals(),
    reportRejection: (region, detail) => link.disconnect(region, { code: 'PROTOCOL_VERSION', detail }),
    removedBy: () => link.removedBy(),
    via: (region) => link.routes().find((route) => route.region === region)?.via ?? null,
    error: () => null,
    terminate: () => link.terminate(),
  };
};
