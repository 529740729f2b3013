import { testRaceForNames } from './names.ts';

testRaceForNames('nats');
