import { pino, type Logger } from 'pino';
import type { ServerConfig } from '../config/config.ts';
import { LogOutput, standardOutput } from './log-output.ts';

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
    onRecovered: (dropped, reason) => log.error({ dropped }, `dropped ${dropped} log lines: ${reason}`),
  });
  const log: Logger = pino(
    {
      level: logLevel,
      base: { node },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (level) => ({ level }) },
    },
    output,
  );
  process.once('exit', () => output.drain(exitWaitMs));
  return { log, logLinesDropped: () => output.dropped };
}
