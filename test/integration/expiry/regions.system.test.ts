import { testExpiryAcrossRegions } from './regions.ts';

testExpiryAcrossRegions('direct');
