import { onTestFinished, test } from 'vitest';
import { hasNatsServer, NatsServer, removeServers } from '../link-nats/nats-server.ts';
import { rebuildFounder } from './rebuilt-founder.ts';

test.skipIf(!hasNatsServer)('a rebuilt founding region rejoins over NATS (skipped without nats-server)', async () => {
  // Registered first, so that the server stops after the nodes.
  onTestFinished(removeServers);
  const server = await NatsServer.start({
    config: 'port: $NATS_PORT, host: 127.0.0.1, jetstream { store_dir: $NATS_STORE }',
  });
  await rebuildFounder({ link: 'nats', natsServers: [server.url] });
});
