import { testRegionRemoval } from './removed-region.ts';

testRegionRemoval('nats');
