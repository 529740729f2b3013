interface WriteLog {
  (message: string): void;
  (fields: object, message: string): void;
}

/** The part of a pino logger that a node uses. */
export interface Log {
  readonly level: string;
  readonly info: WriteLog;
  readonly warn: WriteLog;
  child(fields: object, options: { readonly level?: string }): Log;
}
