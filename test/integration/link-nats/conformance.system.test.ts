import { describeLink } from '@skerry/replica/testing';
import { afterAll, describe } from 'vitest';
import { NatsHarness } from './link-harness.ts';
import { hasNatsServer, removeServers } from './nats-server.ts';

describe.skipIf(!hasNatsServer)('on a real nats-server (skipped without nats-server)', () => {
  afterAll(removeServers);
  describeLink('NatsLink', { create: () => NatsHarness.start(), hasLog: true });
});
