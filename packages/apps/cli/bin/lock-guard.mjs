// Started by `skerry lock`; see src/lock/guard.ts.
import { guard } from '../dist/commands/lock/guard.js';

await guard(process.stdin);
