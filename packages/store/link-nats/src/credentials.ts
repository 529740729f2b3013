import { readFileSync, statSync } from 'node:fs';
import { messageOf } from '@skerry/base';
import { jwtAuthenticator, nkeyAuthenticator, nkeys, type Authenticator } from '@nats-io/transport-node';

const fileBytesMax = 1024 * 1024;

/** Reads a `.creds` file, or a file with a user's NKey seed. Throws an error that never quotes the file's contents. */
export function readCredentials(path: string): Authenticator {
  try {
    const stats = statSync(path);
    // Reading a pipe would block the node.
    if (!stats.isFile() || stats.size > fileBytesMax) throw new Error('it is not a regular file of at most 1 MiB');
    return parseCredentials(readFileSync(path, 'utf8'));
  } catch (error) {
    throw new Error(`cannot use the NATS credentials in ${path}: ${messageOf(error)}`, { cause: error });
  }
}

/**
 * Parses credentials here, because the library's parser fails on CRLF and on a missing final newline, and runs only
 * after connecting.
 */
export function parseCredentials(text: string): Authenticator {
  const lines = text.split('\n').map((line) => line.trim());
  const jwt = lines.find((line) => /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/.test(line));
  const seedLine = lines.find((line) => /^SU[A-Z2-7]+$/.test(line));
  if (seedLine === undefined) throw new Error("it has no line with a user's NKey seed, which starts with SU");
  const seed = Buffer.from(seedLine);
  try {
    nkeys.fromSeed(seed);
  } catch {
    throw new Error('its NKey seed is incomplete or corrupt');
  }
  return jwt === undefined ? nkeyAuthenticator(seed) : jwtAuthenticator(jwt, seed);
}
