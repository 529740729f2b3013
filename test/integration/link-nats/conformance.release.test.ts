import { describeRegionsOverLink } from '@skerry/replica/testing';
import { afterAll, describe } from 'vitest';
import { NatsHarness, wideLimits } from './link-harness.ts';
import { hasNatsServer, removeServers } from './nats-server.ts';

describe.skipIf(!hasNatsServer)('on a real nats-server (skipped without nats-server)', () => {
  afterAll(removeServers);
  describeRegionsOverLink('NatsLink', { create: () => NatsHarness.start(wideLimits), hasLog: true });
});
