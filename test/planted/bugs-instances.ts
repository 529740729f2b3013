import { instances, type PlantedBug } from './lib/bug.ts';

const gate = 'packages/client/src/operations/transaction-gate.ts';
const storedVersions = 'packages/config/src/stored-versions.ts';

function bug(name: string, what: string, edit: PlantedBug['edits'][number]): PlantedBug {
  return { name, what, edits: [edit], bench: instances };
}

/** Bugs that break I24, which the simulator's instances mode must find. */
export const instanceBugs: readonly PlantedBug[] = [
  bug('instance-runs-part', 'An instance runs the part of a transaction that one partition has applied.', {
    file: gate,
    find: '(missing.size > 0 ? [name] : [])',
    replace: '(missing.size < 0 ? [name] : [])',
  }),
  bug('instance-trusts-first-state', 'An instance uses a state before its partitions have confirmed it.', {
    file: gate,
    find: 'return this.#unsynced.size === 0 && !this.#held.some(({ isRequired }) => isRequired);',
    replace: 'return true;',
  }),
  bug(
    'instance-forgets-on-restart',
    'A restarted instance ignores its memory, and takes the values of a lagging region.',
    {
      file: 'packages/config/src/follow-prefix.ts',
      find: 'this.#layers.memory = decodeMemory(memory, values);',
      replace: '',
    },
  ),
  bug('instance-forgets-deletes', 'An instance revives a deleted key that a lagging region still has.', {
    file: 'packages/config/src/store-state.ts',
    find: 'deleted.set(key, theirs.version);',
    replace: '',
  }),
  bug('instance-loses-hotfix', 'Under a candidate, the version to return to does not follow the stored values.', {
    file: 'packages/config/src/instance.ts',
    find: 'this.#stepToStandby() ?? this.#stepToWanted()',
    replace: 'this.#stepToWanted()',
  }),
  bug('instance-mixes-restored', 'An instance merges the values of a restored cluster into its own.', {
    file: 'packages/config/src/store-state.ts',
    find: '      // The versions of another cluster say nothing about ours.\n      return false;',
    replace: '      return order > 0;',
  }),
  bug('instance-takes-empty-cluster', 'An instance takes the empty prefix of a replaced cluster.', {
    file: storedVersions,
    find: '(hasValues || !holdsValues)',
    replace: '(hasValues || holdsValues)',
  }),
  bug('instance-resets-silently', 'An instance gives up lost values without saying so.', {
    file: storedVersions,
    find: '    if (keys.length > 0)\n',
    replace: '    if (keys.length < 0)\n',
  }),
  bug('instance-gives-up-early', 'A node reports writes as lost that another region can still supply.', {
    file: 'packages/replica/src/reads/whole-progress.ts',
    find: 'if (missing.length === 0) return false;',
    replace: 'if (missing.length >= 0) return false;',
  }),
  bug('instance-waits-for-all-partitions', 'An instance takes no changes while any partition has no quorum.', {
    file: 'packages/config/src/follow-prefix.ts',
    find: 'if (isDoubted) return;',
    replace: 'if (isDoubted || isBehind) return;',
  }),
  bug('instance-keeps-lost-values', 'An instance never gives up the values of an evicted or rebuilt region.', {
    file: storedVersions,
    find: "if (batch.coverage === 'lost')",
    replace: "if (batch.coverage === 'lost' && batch.region === '')",
  }),
];
