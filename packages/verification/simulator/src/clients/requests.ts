import { hashText, randomPick, type NodeId, type SeededRandom } from '@skerry/base';
import type { Answer, ClientRequest, WriteOperation } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import { newClientId } from './client.ts';
import { ask } from './retrying-read.ts';
import { WriteCall, type CallEnd } from './write-call.ts';
import type { World } from '../world.ts';

/** Where a request goes. Without `node`, and for each retry, it goes to a random member. */
export interface Target {
  readonly world: World;
  readonly node?: NodeId;
  /** With a timeout, the outcome of a write can remain unknown. */
  readonly timeoutMs?: number | null;
  /** It applies to writes, and needs a timeout. */
  readonly regions?: 'majority';
}

export interface Reply {
  readonly answer: Answer;
  readonly label: string;
}

/** Sends blocking requests, and retries each until it has a response. */
export class Requests {
  count = 0;
  readonly #random: SeededRandom;
  readonly #onAnomaly: (message: string) => void;

  constructor(random: SeededRandom, onAnomaly: (message: string) => void) {
    this.#random = random;
    this.#onAnomaly = onAnomaly;
  }

  /** Resolves to null once `isMoot` returns true. */
  read(target: Target, operation: ClientRequest['operation'], isMoot = (): boolean => false): Promise<Reply | null> {
    return this.#send(target, (pickNode, end) =>
      ask({
        world: target.world,
        random: this.#random,
        pickNode,
        request: { operation, timeoutMs: null },
        isMoot: () => {
          if (isMoot()) end(null);
          return isMoot();
        },
        onAnswer: (answer, label) => {
          const isComplete = !('timeout' in answer && answer.timeout);
          if (isComplete) end({ answer, label });
          return isComplete;
        },
      }),
    );
  }

  /** Each write has a session of its own. `key` is the operation's first key. */
  write(target: Target, key: string, operation: WriteOperation): Promise<CallEnd> {
    const { world, timeoutMs = null, regions } = target;
    const random = this.#random;
    const id = { client: newClientId({ sessionStartMs: () => startWallMs }, random), sequence: 1 };
    const call = { world, random, operation, id, answeredBelow: () => 1, timeoutMs, regions };
    const partition = hashText(key) % world.plan.partitionCount;
    return this.#send(
      target,
      (pickNode, onEnd) => new WriteCall({ ...call, pickNode, onEnd, onAnomaly: this.#onAnomaly }, partition),
    );
  }

  #send<T>({ world, node }: Target, start: (pickNode: () => NodeId, end: (result: T) => void) => void): Promise<T> {
    this.count++;
    const preferred = node !== undefined && world.members.has(node) ? [node] : [];
    return new Promise((resolve) => {
      start(
        () => preferred.pop() ?? randomPick(this.#random, [...world.members]),
        (result) => {
          resolve(result);
          world.queue.owePromises();
        },
      );
    });
  }
}
