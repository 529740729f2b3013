import { testRaceForNames } from './names.ts';

testRaceForNames('direct');
