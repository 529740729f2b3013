import { testRegionRemoval } from './removed-region.ts';

// A client of 0.5 does not know about removals, and fails over only because its connections are refused.
testRegionRemoval('nats', '0.5');
