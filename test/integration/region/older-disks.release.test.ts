import { testOlderDisks } from './older-disks.ts';

testOlderDisks('direct');
