import type { ClientRequest } from '@skerry/replica';
import type { Logger } from 'pino';

/** Too many keys of one transaction make no line longer. */
const keysToldMax = 16;

/** Who did what: in administration always, and of keys under chosen prefixes. A line of the log each, whatever its level. */
export class Audit {
  #log: Logger;
  #prefixes: readonly string[];

  constructor(log: Logger, prefixes: readonly string[]) {
    this.#log = loudly(log);
    this.#prefixes = prefixes;
  }

  /** Settings changed, the log's own among them. */
  configure(log: Logger, prefixes: readonly string[]): void {
    this.#log = loudly(log);
    this.#prefixes = prefixes;
  }

  /** `refused`: why it was not done; null: it was handed on. */
  note(who: string, { operation }: Pick<ClientRequest, 'operation'>, refused: string | null): void {
    switch (operation.kind) {
      case 'transferLeadership':
      case 'changeMembers':
      case 'splitPartitions':
      case 'addRegion':
      case 'evictRegion': {
        const { kind, ...what } = operation;
        this.tell(who, kind, { ...what, refused });
        return;
      }
      default: {
        if (this.#prefixes.length === 0) return;
        const keys = keysOf(operation).filter((key) => this.#prefixes.some((prefix) => key.startsWith(prefix)));
        if (keys.length > 0) this.tell(who, operation.kind, { keys: keys.slice(0, keysToldMax), refused });
      }
    }
  }

  tell(who: string, what: string, { refused = null, ...details }: Readonly<Record<string, unknown>> = {}): void {
    const text = refused === null ? `${who}: ${what}` : `${who}: ${what} refused`;
    this.#log.info({ who, what, ...details, ...(refused === null ? {} : { refused }) }, text);
  }
}

function loudly(log: Logger): Logger {
  // Whoever wants no log at all gets none.
  return log.child({ audit: true }, log.level === 'silent' ? {} : { level: 'info' });
}

function keysOf(operation: ClientRequest['operation']): readonly string[] {
  if (operation.kind === 'txn')
    return [...operation.compares, ...operation.then, ...operation.otherwise].map(({ key }) => key);
  if ('key' in operation) return [operation.key];
  return 'prefix' in operation ? [operation.prefix] : [];
}
