#!/usr/bin/env node
// Runs the CLI from the compiled packages, with one file per module. The published program is a bundle; see infra/pack.
import { holdHangUp } from '../dist/commands/server/hang-up.js';
import { setServerFlags } from '../dist/startup/server-flags.js';

if (process.argv[2] === 'server') {
  holdHangUp();
  setServerFlags();
}

// Load the program only now, because V8 interprets code that was loaded before the flags were set.
const { main } = await import('../dist/index.js');
await main();
