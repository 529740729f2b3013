import { test } from 'vitest';
import { expectHealthCheckToFollowNode } from './image.ts';

test.each(['off', 'set by flags'] as const)('with TLS %s, the health check passes only while the node runs', (tls) =>
  expectHealthCheckToFollowNode(tls),
);
