/**
 * The entry point of the bundle's `server.cjs`: the command line with only `skerry server` loaded, and the descriptions
 * of the other commands.
 */
export { exitCodes } from '@skerry/server';
export { serverCommand } from './commands/server/server.ts';
export { main } from './program.ts';
