import { test } from 'vitest';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { fillAndFree } from './full-region.ts';

test(
  'a region that was filled over NATS recovers, although it restarts while it is full',
  { timeout: 180_000 },
  (context) => {
    // The link between the regions needs a NATS server.
    if (!hasNatsServer) context.skip('nats-server is not installed');
    return fillAndFree(context, { link: 'nats', restarts: true });
  },
);
