import type { Answer, ClientRequest } from '@skerry/replica';
import type { ErrorAnswer } from './refusals.ts';

export interface Stored {
  /** Null if the key holds another type than a register. */
  readonly value: Uint8Array | null;
  readonly version: string;
}

export interface Entry {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** Ends a check whose read has failed. */
export class ReadFailure extends Error {
  readonly answer: ErrorAnswer;

  constructor(answer: ErrorAnswer) {
    super(answer.detail);
    this.answer = answer;
  }
}

const noQuorum: ErrorAnswer = {
  kind: 'error',
  code: 'NO_LEADER',
  detail:
    'the records of the rollout could not be read in time, so nothing was changed; retry when the region has a quorum',
};

/** The consistent reads of one check. They reject with a {@link ReadFailure}. */
export class RecordReader {
  readonly #ask: (operation: ClientRequest['operation']) => Promise<Answer>;
  readonly #listLimit: number;

  constructor(ask: (operation: ClientRequest['operation']) => Promise<Answer>, listLimit: number) {
    this.#ask = ask;
    this.#listLimit = listLimit;
  }

  async get(key: string): Promise<Stored | null> {
    const answer = await this.#ask({ kind: 'get', key, consistent: true });
    if (answer.kind === 'error' && answer.code === 'WRONG_TYPE') return { value: null, version: '' };
    if (answer.kind !== 'key' || answer.timeout) throw failureOf(answer);
    return answer.version === null ? null : { value: answer.value, version: answer.version };
  }

  /** The first key under the prefix, if there is one. */
  async firstUnder(prefix: string): Promise<string | null> {
    const answer = await this.#ask({ kind: 'list', prefix, after: '', limit: 1, keysOnly: true, consistent: true });
    if (answer.kind !== 'list' || answer.timeout) throw failureOf(answer);
    return answer.entries[0]?.key ?? null;
  }

  /** Yields the keys under the prefix that follow `from`. It reads a page only when the caller needs it. */
  async *entriesUnder(prefix: string, from = ''): AsyncGenerator<Entry, void, undefined> {
    const query = { kind: 'list', prefix, limit: this.#listLimit, keysOnly: false, consistent: true } as const;
    for (let after: string | null = from; after !== null;) {
      const answer: Answer = await this.#ask({ ...query, after });
      if (answer.kind !== 'list' || answer.timeout) throw failureOf(answer);
      yield* answer.entries;
      after = answer.next;
    }
  }
}

function failureOf(answer: Answer): ReadFailure {
  return new ReadFailure(answer.kind === 'error' ? answer : noQuorum);
}
