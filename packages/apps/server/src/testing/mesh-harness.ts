import { nodeId, type NodeId, regionId, replicaId, SeededRandom } from '@skerry/base';
import { MemoryStorage, type PeerMessage, type Storage } from '@skerry/replica';
import type { LiveCertificates } from '@skerry/sockets';
import type { Logger } from 'pino';
import { defaultPeerLimits, type PeerLimits } from '../config/limits.ts';
import { peerProtocolVersion, type PeerHello } from '../peers/handshake.ts';
import { Incarnations } from '../peers/incarnations.ts';
import { listenForPeers, type PeerListener } from '../peers/listener.ts';
import { PeerMesh, type PeerMeshOptions } from '../peers/mesh.ts';
import { silentLog } from '../../../node/src/testing/logs.ts';
import { handshakeFeatures } from '@skerry/replica';

/** In-memory storage whose writes are durable immediately. */
export function instantStorage(memory: MemoryStorage = new MemoryStorage()): Storage {
  return {
    get: (key) => memory.get(key),
    scan: (range) => memory.scan(range),
    view: () => memory.view(),
    submit: async (batch) => {
      memory.enqueue(batch);
      memory.flushOne();
    },
    close: async () => {},
  };
}

export interface TestNode {
  readonly node: NodeId;
  readonly mesh: PeerMesh;
  readonly listener: PeerListener;
  readonly url: string;
  /** Events as text, such as `up b` followed by b's extra features, or `down b reset`. */
  readonly events: string[];
  readonly received: { from: NodeId; message: PeerMessage }[];
  /** Called when a peer is up. */
  onUp: () => void;
  stop(): void;
}

/** Starts a mesh on a free loopback port. It dials no peer until {@link introduce} is called. */
export async function startMeshNode(
  name: string,
  options: {
    readonly hello?: Partial<PeerHello>;
    readonly limits?: Partial<PeerLimits>;
    readonly storage?: Storage;
    readonly seed?: number;
    /** Handshake features to announce in addition to those of this release. */
    readonly features?: readonly string[];
    readonly log?: Logger;
    readonly certificates?: LiveCertificates | null;
    readonly contacts?: PeerMeshOptions['contacts'];
  } = {},
): Promise<TestNode> {
  const node = nodeId(name);
  const events: string[] = [];
  const received: TestNode['received'] = [];
  const limits = { ...defaultPeerLimits, ...options.limits };
  let mesh: PeerMesh | null = null;
  const { features = [], certificates = null, contacts = [] } = options;
  const listener = await listenForPeers({
    host: '127.0.0.1',
    port: 0,
    certificates,
    limits,
    features: () => [...handshakeFeatures, ...features],
    acceptor: () => mesh,
    link: () => null,
  });
  const made = new PeerMesh({
    own: {
      peerProtocolVersion,
      cluster: 'test',
      region: regionId('region-1'),
      node,
      replica: replicaId(name.charCodeAt(0)),
      partitionCount: 1,
      process: `${name.charCodeAt(0).toString(16)}00000000000000`,
      ...options.hello,
    },
    features: () => [...handshakeFeatures, ...features],
    contacts,
    certificates,
    incarnations: new Incarnations(options.storage ?? instantStorage()),
    limits,
    events: {
      peerUp: (peer, known) => {
        events.push(['up', peer, ...[...known].filter((word) => !handshakeFeatures.includes(word))].join(' '));
        testNode.onUp();
      },
      peerDown: (peer, reset) => events.push(`down ${peer}${reset ? ' reset' : ''}`),
      receive: (from, messages) => received.push(...messages.map((message) => ({ from, message }))),
      incarnationRejectedBy: (by) => events.push(`stranger to ${by}`),
      fail: (cause) => events.push(`fail ${String(cause)}`),
    },
    random: new SeededRandom(options.seed ?? 1),
    log: options.log ?? silentLog(),
  });
  mesh = made;
  const testNode: TestNode = {
    node,
    mesh: made,
    onUp: () => {},
    listener,
    url: `${certificates === null ? 'ws' : 'wss'}://127.0.0.1:${listener.port}`,
    events,
    received,
    stop: () => {
      made.stop();
      listener.close();
    },
  };
  return testNode;
}

/** Gives `dialler` the addresses of `others`, which it then dials. */
export function introduce(dialler: TestNode, ...others: { readonly node: NodeId; readonly url: string }[]): void {
  dialler.mesh.setDirectory(
    others.map(({ node, url }) => ({ node, role: 'voter', peerUrl: url, clientUrl: '', adminUrl: '', replica: null })),
  );
}
