import { formatJson, visible, type OutputFormat } from '../output/format.ts';

type AgentEvent =
  | 'started'
  | 'switched'
  | 'reloaded'
  | 'command'
  | 'slot'
  | 'state'
  | 'connected'
  | 'cache'
  | 'output'
  | 'problem'
  | 'stopped';

/** `fields` appear only in JSON, so the message repeats the ones that a reader needs. */
export type Log = (event: AgentEvent, message: string, fields?: object) => void;

/** Writes one line for each event. */
export function logTo(write: (line: string) => void, output: OutputFormat): Log {
  return (event, message, fields) => {
    const time = new Date().toISOString();
    write(output === 'json' ? formatJson({ time, event, message, ...fields }) : `${time} ${visible(message)}\n`);
  };
}
