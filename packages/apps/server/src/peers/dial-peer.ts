import type { NodeId } from '@skerry/base';
import { Dialer } from '@skerry/sockets';
import type { WebSocket } from 'ws';
import { featuresHeader, formatFeatures, readFeatures } from './features.ts';
import type { HandshakeContext, PeerContext } from './greeting.ts';

/** A paused dialer for one peer, without addresses. `handshake` resolves to true if the peer need not be dialed again. */
export function peerDialer(
  { limits, certificates = null, random, features, log }: PeerContext,
  node: NodeId,
  handshake: (socket: WebSocket, attempt: HandshakeContext) => Promise<boolean>,
): Dialer {
  return new Dialer({
    limits,
    limitsName: 'peerLimits',
    certificates,
    random,
    socketOptions: () => ({
      headers: { [featuresHeader]: formatFeatures(features()) },
      maxPayload: limits.frameBytesMax,
    }),
    onOpen: ({ socket, response, timeoutMs }) =>
      handshake(socket, { features: readFeatures(response.headers), dialed: { node, timeoutMs } }),
    onFailure: ({ url, reason, isRepeat }) => {
      if (!isRepeat) log.info({ peer: node, url, reason }, 'cannot connect to a peer');
    },
  });
}
