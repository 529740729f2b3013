import { fstatSync, writeSync } from 'node:fs';
import { LogOutput, reopenWithoutBlocking, type WriteBytes } from '@skerry/processes';
import { pino, type DestinationStream, type Logger } from 'pino';
import type { ServerConfig } from '../config/config.ts';

export interface NodeLog {
  readonly log: Logger;
  readonly logLinesDropped: () => number;
}

const exitWaitMs = 1_000;

/** The node's log: one JSON object per line on standard output. */
export function openLog({ node, logLevel, logBufferBytes }: ServerConfig): NodeLog {
  const output = new LogOutput({
    write: standardOutput(),
    bufferBytes: logBufferBytes,
    overflowReason: 'the reader was too slow; to buffer more, raise logBufferBytes',
    onRecovered: (dropped, reason) => log.error({ dropped }, `dropped ${dropped} log lines: ${reason}`),
  });
  const log: Logger = createLog({ node, logLevel }, output);
  process.once('exit', () => output.drain(exitWaitMs));
  return { log, logLinesDropped: () => output.dropped };
}

/** Standard output, in non-blocking mode where it is a pipe, a socket or a terminal. */
function standardOutput(): WriteBytes {
  // Reading `process.stdout` makes Node put a pipe or socket into non-blocking mode, but not a terminal.
  const { isTTY } = process.stdout;
  const fd = (isTTY || fstatSync(1).isFIFO() ? reopenWithoutBlocking(1) : null) ?? 1;
  return (bytes) => writeSync(fd, bytes);
}

export function createLog(
  { node, logLevel }: Pick<ServerConfig, 'node' | 'logLevel'>,
  output: DestinationStream,
): Logger {
  return pino(
    {
      level: logLevel,
      base: { node },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (level) => ({ level }), log: withoutBaseFields },
    },
    output,
  );
}

/** The fields of every line, each with the name that a message's own field of that name gets instead. */
const baseFields: ReadonlyMap<string, string> = new Map([
  ['node', 'targetNode'],
  ['level', 'targetLevel'],
  ['time', 'targetTime'],
]);

/** pino would write such a key twice, and most parsers keep the second value. */
function withoutBaseFields(fields: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [baseFields.get(name) ?? name, value]));
}
