import { testSeparateClusters } from './separate-clusters.ts';

testSeparateClusters('nats');
