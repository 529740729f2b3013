import type { Region } from '../../support/harness/region.ts';

const charactersMax = 2_000;

/** Appends the end of each node's log to the message of `error`, for tests that do not keep their directory. */
export function withLastWords(error: Error, region: Region): Error {
  const words = region.nodes.map((node) => `\n--- ${node.crash ?? node.name}\n${node.log.slice(-charactersMax)}`);
  error.message += words.join('');
  // The stack was made with the message of before.
  error.stack = error.message;
  return error;
}
