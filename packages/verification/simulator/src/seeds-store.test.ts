import { ciSeeds } from '../../../../test/lib/simulator-seeds.ts';
import { testSeeds } from './testing/seeds.ts';

testSeeds(ciSeeds.store);
