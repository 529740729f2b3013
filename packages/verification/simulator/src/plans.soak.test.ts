import { testPlans } from './testing/plans.ts';

testPlans('soak');
