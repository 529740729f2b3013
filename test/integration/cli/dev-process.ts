export { skerryBin as entry, type CommandResult } from '../../harness/cli.ts';
export * from '../../harness/dev.ts';
export { isAlive } from '../../harness/spawn.ts';
