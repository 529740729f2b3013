import { describeSessionWait } from './session-wait.ts';

describeSessionWait('remote');
describeSessionWait('split');
