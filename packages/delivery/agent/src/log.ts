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
  | 'resolved'
  | 'stopped';

/** `fields` appear only in JSON, so the message repeats the ones that a reader needs. */
export type Log = (event: AgentEvent, message: string, fields?: object) => void;
