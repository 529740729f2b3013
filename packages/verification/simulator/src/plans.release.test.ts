import { testPlans } from './testing/plans.ts';

testPlans('release');
