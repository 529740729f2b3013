import type { RollbackRequest } from '@skerry/protocol';
import type { FastifyReply } from 'fastify';

/** The heap usage of one change, excluding its key and values. */
const changeOverheadBytes = 768;
/** A rollback of this size proceeds even while others hold all the memory, because it is often urgent. */
const smallBytes = 1_024 * 1_024;

/** Limits the memory of the HTTP rollbacks of one node, each of which holds its changes until its response is sent. */
export class RollbackMemory {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns the function that reserves memory for one request. The end of the response releases it. */
  reserverFor({ raw }: Pick<FastifyReply, 'raw'>): NonNullable<RollbackRequest['reserve']> {
    let ownBytes = 0;
    const release = (): void => {
      this.#bytes -= ownBytes;
      ownBytes = 0;
    };
    raw.once('close', release);
    return ({ key, value, current }) => {
      const bytes = changeOverheadBytes + 2 * key.length + (value?.length ?? 0) + (current?.value?.length ?? 0);
      ownBytes += bytes;
      this.#bytes += bytes;
      const isTooLarge = ownBytes > this.#bytesMax;
      const isBusy = ownBytes > smallBytes && this.#bytes > this.#bytesMax;
      if (!isTooLarge && !isBusy && !raw.destroyed) return null;
      release();
      return isTooLarge
        ? { kind: 'error', code: 'LIMIT_EXCEEDED', detail: this.#tooLargeDetail() }
        : {
            kind: 'error',
            code: 'OVERLOADED',
            detail: 'other large rollbacks are in progress at this node; retry later',
          };
    };
  }

  #tooLargeDetail(): string {
    return (
      `the differences need more than ${this.#bytesMax} bytes, which is a quarter of this node's heap. Nothing was changed. ` +
      'Use a longer prefix, or skerry kv rollback, which holds the differences in its own memory'
    );
  }
}
