import { previousRelease } from '../../support/harness/builds.ts';
import { testRegionRemoval } from './removed-region.ts';

testRegionRemoval('direct', previousRelease);
