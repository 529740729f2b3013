import { clientId, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Answer, ClientRequest } from '@skerry/replica';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

const operator = clientId('0'.repeat(24).padEnd(32, 'f'));
/** Another workload's operator may rebuild a region this long after the faults. */
const lookAfterFaultsMs = 60_000;

/** A rebuilt or restored region starts from its settings or its backup, and so without history again. */
function isOffIn({ members, machines }: World): boolean {
  const replicas = [...members].flatMap((name) => machines.get(name)?.core?.replicasForTests[0] ?? []);
  return replicas.length > 0 && replicas.every(({ state }) => !state.header.history.isEnabled);
}

/** Enables history in upgraded regions, and purges keys while the faults last. */
export function operateHistory({ plan, worlds, queue, sometimes }: System, random: SeededRandom): void {
  if (plan.history === undefined) return;
  const { enableAtMs, purgeEveryMs } = plan.history;
  const ask = (world: World, request: ClientRequest, onAnswer: (answer: Answer) => void): void =>
    void world.request(randomPick(random, [...world.members]), request, { onAnswer, onLost: () => {} });
  const enable = (world: World): void => {
    let isDone = false;
    ask(world, { operation: { kind: 'setHistory', enabled: true }, timeoutMs: 400 }, ({ kind }) => {
      isDone = kind === 'historyStatus';
      if (isDone) sometimes.saw('history enabled under load');
    });
    // The front ends need the history, so a request that the last fault has lost is repeated too.
    const look = (): void => {
      if (queue.nowMs > plan.safetyMs + lookAfterFaultsMs) return;
      if (isDone && !isOffIn(world)) queue.after(500, look);
      else enable(world);
    };
    queue.after(500, look);
  };
  if (enableAtMs !== null) for (const world of worlds) queue.after(enableAtMs, () => enable(world));
  if (purgeEveryMs === null) return;
  for (let sequence = 1; sequence * purgeEveryMs < plan.safetyMs; sequence++)
    queue.after(sequence * purgeEveryMs, () => {
      const world = randomPick(random, worlds);
      const key = `k${randomInt(random, 1, plan.keyCount)}`;
      const purges = world.writers?.purges;
      const id = { client: operator, sequence, answeredBelow: 1, retry: false };
      purges?.set(key, purges.get(key) ?? '');
      ask(world, { operation: { kind: 'purge', key }, id, timeoutMs: 500 }, (answer) => {
        if (answer.kind !== 'key' || answer.version === null) return;
        sometimes.saw('history purged');
        if (answer.version > (purges?.get(key) ?? '')) purges?.set(key, answer.version);
      });
    });
}
