export * from './command-tree.ts';
export * from './exit-code.ts';
export * from './processes.ts';
export * from './secret-settings.ts';
