import type { Answer, ClientRequest } from '@skerry/replica';
import type { ErrorAnswer } from './refusals.ts';

export interface Stored {
  /** Null if the key holds another type than a register. */
  readonly value: Uint8Array | null;
  readonly version: string;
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

  constructor(ask: (operation: ClientRequest['operation']) => Promise<Answer>) {
    this.#ask = ask;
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
}

function failureOf(answer: Answer): ReadFailure {
  return new ReadFailure(answer.kind === 'error' ? answer : noQuorum);
}
