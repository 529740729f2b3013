import { testPlans } from './testing/plans.ts';

testPlans('ci', { part: 3, of: 3 });
