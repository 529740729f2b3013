export { skerryBin } from '../../harness/cli.ts';
export * from '../../harness/node.ts';
