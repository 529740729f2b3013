import { testExpiryAcrossRegions } from './regions.ts';

testExpiryAcrossRegions('nats');
