import { ciSeeds } from '../../../../test/support/simulator-seeds.ts';
import { testSeeds } from './testing/seeds.ts';

testSeeds(ciSeeds.delivery);
