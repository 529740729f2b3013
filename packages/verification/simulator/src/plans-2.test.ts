import { testPlans } from './testing/plans.ts';

testPlans('ci', { part: 2, of: 3 });
