import { plan, test, type PlantedBug } from './lib/bug.ts';

const directory = 'packages/store/replica/src/state';
const claims = `${directory}/regions/lock-regions/claims.ts`;
const model = `${directory}/regions/lock-regions/claims.test.ts`;
const scenes = 'packages/store/replica/src/scenes/regions/lock-regions.test.ts';

/** Bugs in the operations of the etcd and Consul front ends, and in lock regions. */
export const frontEndBugs: readonly PlantedBug[] = [
  {
    name: 'changes-replay-omits-deletions',
    what: 'A watch that catches up from the history omits deletions, which a watch on another node has reported.',
    edits: [
      {
        file: 'packages/store/replica/src/watch/revision-watcher.ts',
        find: 'return this.#pageOf(step.value, meta.compactedRevision);',
        replace:
          'return this.#pageOf({ ...step.value, events: step.value.events.filter(({ version }) => version !== null) }, meta.compactedRevision);',
      },
    ],
    caughtBy: plan('front-ends-1021156981'),
  },
  {
    name: 'changes-omit-flags',
    what: 'Every watch reports its events without their flags, so they do not add up to the ranges.',
    edits: [
      {
        file: 'packages/store/replica/src/watch/revision-watcher.ts',
        find: 'stateOf(key, one, this.operation.keysOnly === true ? null : one.value);',
        replace: "({ ...stateOf(key, one, this.operation.keysOnly === true ? null : one.value), flags: '0' });",
      },
    ],
    caughtBy: plan('front-ends-1021156981'),
  },
  {
    name: 'lock-region-ignores-branches',
    what: 'The conditions of a branch do not make its writes guarded, so every region accepts an etcd transaction.',
    edits: [
      {
        file: `${directory}/transactions/program/commands.ts`,
        find: 'conditionsOf(step).length > 0',
        replace: "step.kind !== 'branch' && conditionsOf(step).length > 0",
      },
    ],
    caughtBy: plan('front-ends-1021156981'),
  },
  {
    name: 'lock-region-taken-while-claimed',
    what: 'A region takes a prefix as soon as all regions have the rule, although the earlier lock region still accepts it.',
    edits: [
      {
        file: claims,
        find: 'isFree(claimOn(other, prefix)) &&',
        replace: '(isFree(claimOn(other, prefix)) || isUnanimous) &&',
      },
    ],
    caughtBy: test(
      model,
      'no region accepts a key that another region owns exclusively or has leased, and every lock-region rule eventually takes effect',
    ),
  },
  {
    name: 'lock-region-left-under-leases',
    what: 'A region gives up the keys of a longer prefix while its leases hold some of them.',
    edits: [{ file: claims, find: " && !hasLeases('all', prefix, leases)", replace: '' }],
    caughtBy: test(
      model,
      'no region accepts a key that another region owns exclusively or has leased, and every lock-region rule eventually takes effect',
    ),
  },
  {
    name: 'lock-region-trusts-old-records',
    what: 'A rebuilt or restored region takes a prefix by records that were written before the others knew of it.',
    edits: [
      {
        file: claims,
        find: 'incarnationsText(other.knows, view) === incarnationsText(knows, view)',
        replace: "incarnationsText(other.knows, view) !== ''",
      },
    ],
    caughtBy: test(
      model,
      'no region accepts a key that another region owns exclusively or has leased, and every lock-region rule eventually takes effect',
    ),
  },
  {
    name: 'lock-region-taken-before-earlier-writes',
    what: 'A successor accepts guarded writes during the state exchange that brings the earlier ones.',
    edits: [
      { file: claims, find: '=> view.hasApplied(positions);', replace: '=> view.hasApplied(positions) || true;' },
    ],
    caughtBy: test(scenes, 'that arrives by state exchange takes effect only when the earlier writes have arrived too'),
  },
];
