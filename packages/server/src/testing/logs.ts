import { pino, type Logger } from 'pino';

export function silentLog(): Logger {
  return pino({ level: 'silent' });
}

/** A logger that appends its JSON lines to `lines`. */
export function capturingLog(lines: string[]): Logger {
  return pino({ level: 'info' }, { write: (line: string) => void lines.push(line) });
}
