import type * as crypto from 'node:crypto';
import type * as childProcess from 'node:child_process';
import type * as fs from 'node:fs';
import type * as path from 'node:path';

// Node's modules are looked up on use instead of imported, so that the package also loads in a browser.

export function nodeCrypto(): typeof crypto {
  return process.getBuiltinModule('node:crypto');
}

export function nodeFs(): typeof fs {
  return process.getBuiltinModule('node:fs');
}

export function nodeChildProcess(): typeof childProcess {
  return process.getBuiltinModule('node:child_process');
}

export function nodeEnvironment(): NodeJS.ProcessEnv {
  return process.env;
}

/** A signal that follows another one, and on which any number of open calls may listen without a warning. */
export function sharedSignal(signal: AbortSignal): AbortSignal {
  const shared = AbortSignal.any([signal]);
  process.getBuiltinModule('node:events').setMaxListeners(0, shared);
  return shared;
}

export function nodePath(): typeof path {
  return process.getBuiltinModule('node:path');
}
