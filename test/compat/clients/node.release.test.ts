import { onRealServer } from '../lib/scenario.ts';
import { testNodeLibraries } from './node-libraries.ts';

testNodeLibraries(onRealServer);
