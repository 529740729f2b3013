export * from './command-tree.ts';
export * from './descriptors.ts';
export * from './exit-code.ts';
export * from './log-output.ts';
export * from './processes.ts';
export * from './secret-settings.ts';
export * from './shell.ts';
export * from './spawn-command.ts';
export { localTimestampOf, timestampOf } from './timestamp.ts';
