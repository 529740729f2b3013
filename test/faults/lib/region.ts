export * from '../../harness/region.ts';
