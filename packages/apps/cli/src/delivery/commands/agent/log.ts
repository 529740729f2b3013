import type { Log } from '@skerry/agent';
import { formatJson, visible, type OutputFormat } from '../../../shared/output/format.ts';

/** Writes one line for each event. */
export function logTo(write: (line: string) => void, output: OutputFormat): Log {
  return (event, message, fields) => {
    const time = new Date().toISOString();
    write(output === 'json' ? formatJson({ time, event, message, ...fields }) : `${time} ${visible(message)}\n`);
  };
}
