export * from '../../harness/in-process.ts';
