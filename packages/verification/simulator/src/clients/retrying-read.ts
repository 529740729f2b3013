import { randomInt, type NodeId, type SeededRandom } from '@skerry/base';
import type { Answer, ClientRequest, Seen } from '@skerry/replica';
import type { World } from '../world.ts';

/** True if a halted majority may have refused the request. In a run without halts, a blocking call waits for a leader instead. */
export function isHaltRefusal({ plan }: World, answer: Answer): boolean {
  return plan.halts !== undefined && answer.kind === 'error' && answer.code === 'NO_LEADER';
}

/** True if a call that waits for other regions was refused, because the regions have not agreed on their first voters. */
export function isVoterRefusal(
  { regions = 1 }: { readonly regions?: ClientRequest['regions'] | undefined },
  answer: Answer,
): boolean {
  return regions !== 1 && answer.kind === 'error' && answer.code === 'UPGRADE_FIRST';
}

/** Retries a request until a node responds. Use it only for requests that are safe to repeat. */
export function ask(options: {
  readonly world: World;
  readonly random: SeededRandom;
  readonly request: ClientRequest;
  readonly pickNode: (world: World) => NodeId;
  /** Returns false to discard the response and retry. */
  readonly onAnswer: (answer: Answer, label: string, seen: Seen | null) => boolean;
  /** Returns true to stop retrying without a response. */
  readonly isMoot?: () => boolean;
}): void {
  const { world, random, request, pickNode, onAnswer, isMoot = () => false } = options;
  let attempts = 0;
  let over = false;
  const again = (attempt: number): void => {
    if (over || attempt !== attempts) return;
    attempts++;
    world.queue.after(randomInt(random, 5, 150), send);
  };
  const send = (): void => {
    if (over || isMoot()) return;
    const attempt = ++attempts;
    const handle = world.request(pickNode(world), request, {
      onAnswer: (answer, label, seen) => {
        if (over) return;
        const isRefused =
          (answer.kind === 'error' && answer.code === 'OVERLOADED') ||
          isHaltRefusal(world, answer) ||
          isVoterRefusal(request, answer);
        if (!isRefused && onAnswer(answer, label, seen)) over = true;
        else again(attempt);
      },
      onLost: () => again(attempt),
    });
    world.queue.after(randomInt(random, 1_000, 5_000), () => {
      if (over || attempt !== attempts) return;
      world.cancel(handle);
      again(attempt);
    });
  };
  send();
}
