import { testPlans } from './testing/plans.ts';

testPlans('ci', { part: 1, of: 3 });
