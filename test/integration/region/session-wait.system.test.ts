import { describeSessionWait } from './session-wait.ts';

describeSessionWait('local');
