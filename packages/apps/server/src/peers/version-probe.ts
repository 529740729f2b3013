import type { NodeId } from '@skerry/base';
import { currentRelease, handshakeFeatures, previousRelease, releaseOf } from '@skerry/replica';
import { Dialer, type Dialed } from '@skerry/sockets';
import { emptyNodeFeatures, featuresHeader, formatFeatures, readFeatures } from './features.ts';
import { runHandshake, type PeerContext } from './greeting.ts';
import type { PeerRefusalCode } from './handshake.ts';

/** `unknown`: no node of this cluster responds, or that node has no data, or waits for its own migration. */
export type PeerVersion = 'atFloor' | 'belowFloor' | 'unknown';

/** After these refusals, the other side has not shown that it belongs to this cluster. */
const strangerCodes: ReadonlySet<PeerRefusalCode> = new Set(['TIMEOUT', 'WRONG_CLUSTER', 'WRONG_CERTIFICATE']);

/** True if the handshake comes from an earlier release whose data is below the floor. This release cannot follow its log. */
export function runsBelowFloor(features: ReadonlySet<string>): boolean {
  const isEmpty = features.has(emptyNodeFeatures.new) || features.has(emptyNodeFeatures.waits);
  return !isEmpty && releaseOf(features) < currentRelease && releaseOf(features, 'cluster-version') < previousRelease;
}

/**
 * Reads the versions from the handshake of the node at a peer address, and completes no connection. `member` is the node of this
 * region that the address should have. Without it, the address belongs to another region.
 */
export function probeVersion(
  context: Omit<PeerContext, 'features'>,
  url: string,
  member?: NodeId,
): Promise<PeerVersion> {
  const inspect = async ({ socket, response, timeoutMs }: Dialed): Promise<PeerVersion> => {
    const features = readFeatures(response.headers);
    const isAtFloor = releaseOf(features, 'cluster-version') >= previousRelease;
    const version = runsBelowFloor(features) ? 'belowFloor' : isAtFloor ? 'atFloor' : 'unknown';
    // Another region would log the hello as a mistake, so it gets one only before it is blamed.
    if (version === 'unknown' || (member === undefined && isAtFloor)) {
      socket.terminate();
      return version;
    }
    // The hellos show whether the node belongs to this cluster.
    const result = await runHandshake(
      socket,
      { ...context, features: () => handshakeFeatures },
      {
        features,
        dialed: { node: member ?? context.own.node, timeoutMs },
        check: async () => ({ code: 'STOPPING', detail: 'the node has not opened its data yet' }),
      },
    );
    const isStranger = 'code' in result && (isAtFloor ? result.code !== 'STOPPING' : strangerCodes.has(result.code));
    return isStranger ? 'unknown' : version;
  };
  return new Promise((resolve) => {
    const dialer: Dialer = new Dialer({
      limits: context.limits,
      limitsName: 'peerLimits',
      certificates: context.certificates ?? null,
      random: context.random,
      socketOptions: () => ({ headers: { [featuresHeader]: formatFeatures(handshakeFeatures) } }),
      onOpen: (dialed) => {
        resolve(inspect(dialed));
        return true;
      },
      onFailure: () => {
        dialer.abort();
        resolve('unknown');
      },
    });
    dialer.setAddresses([url]);
    dialer.resume();
  });
}
