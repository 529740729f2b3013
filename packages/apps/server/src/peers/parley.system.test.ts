import { nodeId, replicaId, SeededRandom } from '@skerry/base';
import { handshakeFeatures } from '@skerry/replica';
import { expect, test } from 'vitest';
import { defaultPeerLimits } from '../config/limits.ts';
import { silentLog } from '../../../node/src/testing/logs.ts';
import { introduce, startMeshNode } from '../testing/mesh-harness.ts';
import { until } from '../testing/until.ts';
import { emptyNodeFeatures } from './features.ts';
import { listenForPeers } from './listener.ts';
import { BootstrapCheck } from './bootstrap-check.ts';

test('the bootstrap check queries a voter again if that voter was waiting for its data, regardless of which node dialed', async () => {
  const words: string[] = [];
  const b = await startMeshNode('b', { features: words });
  const node = nodeId('a');
  const events: string[] = [];
  const limits = { ...defaultPeerLimits, redialMsMax: 250 };
  const bootstrapCheck = new BootstrapCheck({
    own: { ...b.mesh.hello, node, replica: replicaId(7), process: '7000000000000000' },
    features: handshakeFeatures,
    voters: [{ node: b.node, peerUrl: b.url }],
    others: [],
    limits,
    random: new SeededRandom(1),
    log: silentLog(),
    isLost: false,
    events: {
      agreed: () => events.push('agreed'),
      lost: () => events.push('lost'),
      unknown: () => events.push('unknown'),
      waits: () => {},
    },
  });
  const listener = await listenForPeers({
    host: '127.0.0.1',
    port: 0,
    limits,
    features: () => [...handshakeFeatures, bootstrapCheck.stateFeature],
    acceptor: () => bootstrapCheck,
    link: () => null,
  });
  await until('the first answer', () => b.events.includes(`up a ${emptyNodeFeatures.new}`));
  words.push(emptyNodeFeatures.waits);
  const met = b.events.length;
  introduce(b, { node, url: `ws://127.0.0.1:${listener.port}` });
  await until('b to have dialled', () => b.events.length >= met + 2);
  words.pop();
  await until('their agreement', () => events.length > 0);
  expect(events).toEqual(['agreed']);
  listener.close();
  b.stop();
});
