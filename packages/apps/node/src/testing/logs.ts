import { pino, type Logger } from 'pino';

export function silentLog(): Logger {
  return pino({ level: 'silent' });
}

/** A logger that appends its JSON lines to `lines`. */
export function capturingLog(lines: string[]): Logger {
  return logTo((line) => void lines.push(line));
}

/** A logger that passes each JSON line to `write`. */
export function logTo(write: (line: string) => void): Logger {
  return pino({ level: 'info' }, { write });
}
