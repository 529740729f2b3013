#!/usr/bin/env node
// The command from the packages as they are compiled, one file a module. What people install is bundled; see infra/pack.
import { holdHangUp } from '../dist/server/hang-up.js';
import { setServerFlags } from '../dist/server-flags.js';

if (process.argv[2] === 'server') {
  holdHangUp();
  setServerFlags();
}

// Only now: what is loaded before the flags are set is interpreted.
const { main } = await import('../dist/index.js');
await main();
