import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
/** Runs a full garbage collection. */
export const collectGarbage = runInNewContext('gc') as () => void;
// Test files share a process, and the later ones must find V8's flags unchanged.
setFlagsFromString('--no-expose-gc');
