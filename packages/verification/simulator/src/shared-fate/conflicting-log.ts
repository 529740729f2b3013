import { storedOutdatedBy } from '@skerry/replica';
import { recordsOf } from '../faults/lost-disks.ts';
import { sleep, until } from '../framework/time.ts';
import type { World } from '../world.ts';
import { isApplied, patienceMs, setOf, type Incident } from './incident.ts';
import { holdersOf, keyIn, storedText } from './replicas.ts';

const lostWriteCount = 5;

/**
 * Makes the committed logs of a region of three conflict, and checks that the intact node keeps its data (I36). One node
 * misses some writes, and a second one forgets them with an older disk. These two then continue without the third.
 */
export async function checkConflictingLog(
  incident: Incident,
  { world, forkWriteCount }: { readonly world: World; readonly forkWriteCount: number },
): Promise<void> {
  const { system } = incident;
  const key = keyIn(system.plan, 0, 'fork');
  const writeAll = async (name: string, count: number): Promise<boolean> => {
    for (let number = 1; number <= count; number++)
      if (!(await incident.writeWithin(world, setOf(key, `${name} ${number}`), patienceMs))) return false;
    return true;
  };
  const holders = holdersOf(world, key);
  const intact = holders.find(({ replica }) => replica.isLeader)?.machine;
  const [forgetful, absent] = holders.map(({ machine }) => machine).filter((machine) => machine !== intact);
  if (holders.length !== 3 || intact === undefined || forgetful === undefined || absent === undefined) return;

  system.trace.line(`fault: the log of ${intact.name} will conflict with the others`);
  system.shared.alarms.isForked = true;
  const olderDisk = recordsOf(forgetful);
  world.crash(absent, true);
  if (!(await writeAll('lost', lostWriteCount))) return incident.fail('two of three nodes take no writes');
  // A node stores its commit index only with a later write, or with its applied state.
  await until(
    system,
    () => holdersOf(world, key).every(({ replica }) => replica.appliedDurable === replica.state.applied),
    patienceMs,
  );
  for (const machine of [intact, forgetful]) world.crash(machine, true);
  world.setBack(forgetful, olderDisk);
  for (const machine of [forgetful, absent]) world.start(machine);
  if (!(await writeAll('forked', forkWriteCount))) return incident.fail('two nodes take no writes after a fork');

  world.start(intact);
  const hasNoticed = (): boolean =>
    intact.core?.status.outOfService().some(({ kind }) => kind === 'conflicting') === true;
  if (!(await until(system, hasNoticed, patienceMs))) return incident.fail(`${intact.label} reports no conflict`);
  await sleep(system, 1_000);
  const kept = holdersOf(world, key).find(({ machine }) => machine === intact);
  if (storedOutdatedBy(intact.storage) !== null) incident.fail(`${intact.label} would be wiped as an older disk`);
  else if (kept === undefined || storedText(kept, key) !== `lost ${lostWriteCount}`)
    incident.fail(`${intact.label} has lost the only copy of acknowledged writes`);
  else system.sometimes.saw('node with a conflicting log kept its data');
  incident.suspendFaults();
  const operation = setOf(key, 'after the return');
  await incident.expect({ machine: absent, what: 'the majority continues', operation, isRight: isApplied });
}
