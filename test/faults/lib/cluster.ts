export * from '../../harness/cluster.ts';
