export * from '../../harness/until.ts';
