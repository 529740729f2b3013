import { testSeparateClusters } from './separate-clusters.ts';

testSeparateClusters('direct');
