import { test, type PlantedBug } from './lib/bug.ts';

const source = 'packages/store/replica/src';
const agreement = `${source}/regions/voters/agreement.ts`;
const voterChanges = `${source}/regions/voters/voter-changes.ts`;
const reports = `${source}/regions/voters/position-reports.ts`;
const proposer = `${source}/global/proposer.ts`;
const globalState = `${source}/state/global/global-state.ts`;
const unreportedState = `${source}/regions/anti-entropy/unreported-state.ts`;

const eras = `${source}/global/eras.test.ts`;
const changes = `${source}/global/cluster-changes.test.ts`;
const majority = `${source}/scenes/regions/unreported-state.test.ts`;

/** Faults of global calls (I37) and majority calls (I19) that show while the cluster changes. */
export const globalChangeBugs: readonly PlantedBug[] = [
  {
    name: 'era-kept-by-forced-set',
    what: 'A forced set keeps the era, although its voters may lack decided dots.',
    edits: [
      {
        file: `${source}/regions/voters/voter-view.ts`,
        find: '{ ...forced, era: randomWriter(this.#nodeContext.options.random) }',
        replace: '{ ...forced, era: randomWriter(this.#nodeContext.options.random) && set.era }',
      },
    ],
    caughtBy: test(eras, 'after a region that has missed a write is forced to be the only voter'),
  },
  {
    name: 'era-kept-by-restored-region',
    what: 'The only region keeps its era after a restore.',
    edits: [
      {
        file: voterChanges,
        find: 'return { version: version + 1, voters: [successor] };',
        replace: 'return { ...own.set, version: version + 1, voters: [successor] };',
      },
    ],
    caughtBy: test(eras, 'after the only region %s'),
  },
  {
    name: 'era-dropped-by-ballot',
    what: 'A change of the voters ends the era, and with it the decided proposals.',
    edits: [{ file: agreement, find: 'own.set.era ?? newEra', replace: 'newEra' }],
    caughtBy: test(changes, "the holder's region leaves the voters"),
  },
  {
    name: 'era-without-ballot',
    what: 'Each region gives the set an era on its own.',
    edits: [
      {
        file: voterChanges,
        find: '    if (!isSoleRegion || voters.length > 1',
        replace:
          '    if (leader.newEra !== undefined) return { ...own.set, era: leader.newEra };\n    if (!isSoleRegion || voters.length > 1',
      },
    ],
    caughtBy: test(eras, 'choose one era if all regions ask for it at once, and none without a majority'),
  },
  {
    name: 'era-raises-version-of-sole-region',
    what: 'A sole region takes a new version for its era, and its set then wins in the cluster that it joins.',
    edits: [
      {
        file: voterChanges,
        find: 'null : { ...own.set, era: leader.newEra };',
        replace: 'null : { ...own.set, version: version + 1, era: leader.newEra };',
      },
    ],
    caughtBy: test(eras, 'after a region with an era joins a cluster with %s, whose voters stay'),
  },
  {
    name: 'era-not-compared-in-sets',
    what: 'Two sets of the same version and voters count as equal, whatever their eras.',
    edits: [{ file: agreement, find: 'return (a.era ?? 0) - (b.era ?? 0);', replace: 'return 0;' }],
    caughtBy: test(eras, 'in two regions at once, neither counts the other until they have the same era'),
  },
  {
    name: 'era-not-compared-in-marks',
    what: 'The mark of one era covers that of another.',
    edits: [{ file: globalState, find: '    mark.era === wanted.era &&\n', replace: '' }],
    caughtBy: test(eras, 'in two regions at once, neither counts the other until they have the same era'),
  },
  {
    name: 'era-outlived-by-ballot',
    what: 'A holder goes on deciding in an era that has ended.',
    edits: [{ file: proposer, find: 'this.#voters.view.set.era !== era || !this.#mayLead', replace: '!this.#mayLead' }],
    caughtBy: test(eras, "another partition's holder, whose node still has the old era, decides nothing"),
  },
  {
    name: 'era-outlived-by-call',
    what: 'A read that began in one era compares its dots with those of that era after it has ended.',
    edits: [
      { file: `${source}/global/call.ts`, find: '() => isOpen() && view.set.era === era', replace: '() => isOpen()' },
    ],
    caughtBy: test(eras, 'a read that began before it returns no write that only a minority has'),
  },
  {
    name: 'global-entry-in-restored-log',
    what: 'A restored log accepts global entries, at positions that other regions have used.',
    edits: [
      {
        file: `${source}/leader/proposals.ts`,
        find: '(head !== null || isGlobalEntry(input.command)) && this.isLogRestored',
        replace: 'head !== null && !isGlobalEntry(input.command) && this.isLogRestored',
      },
    ],
    caughtBy: test(changes, 'history 17: takes no global entry into the log that it is about to end'),
  },
  {
    name: 'global-catch-up-ignores-mark',
    what: 'A voter counts before it has the promises and proposals of the others.',
    edits: [
      {
        file: reports,
        find: "(isExchange(purpose) || purpose === 'catchUp')",
        replace: 'isExchange(purpose)',
      },
    ],
    caughtBy: test(changes, 'history 19: does not hide a later %s from the rebuilt r1'),
  },
  {
    name: 'global-records-not-adopted',
    what: 'Anti-entropy brings the dots of global calls, but no promise or proposal.',
    edits: [
      {
        file: globalState,
        find: 'this.#merge(one.era, { ...one, untraced:',
        replace: 'this.#merge(one.era, { untraced:',
      },
    ],
    caughtBy: test(changes, 'counts only once it has the decision, and keeps it with r3'),
  },
  {
    name: 'global-split-drops-records',
    what: 'The new half of a split lacks the records and the outcomes.',
    edits: [{ file: `${source}/state/splits/split-copy.ts`, find: "'GHIJKLMNPTY", replace: "'HIJKLMNPTY" }],
    caughtBy: test(changes, 'leaves both halves with the outcomes, and with new ballots'),
  },
  {
    name: 'global-half-keeps-proposer',
    what: 'The proposer of a partition outlives its split, with the ballot and the state from before it.',
    edits: [
      {
        file: proposer,
        find: '!this.#isStopped && this.#replica.state.values.global === this.#global',
        replace: '!this.#isStopped',
      },
    ],
    caughtBy: test(changes, 'leaves both halves with the outcomes, and with new ballots'),
  },
  {
    name: 'majority-read-ignores-context',
    what: 'A majority read trusts positions, at which a sole survivor has spread other entries.',
    edits: [
      {
        file: reports,
        find: "context: purpose === 'exchange' ?",
        replace: "context: purpose === 'exchange' || purpose === 'read' ?",
      },
    ],
    caughtBy: test(majority, 'is found by r3 and r2, although r3 has taken that entry: a %s'),
  },
  {
    name: 'majority-catch-up-ignores-context',
    what: 'A sole survivor votes again once it has the positions of the others, with other entries at them.',
    edits: [
      {
        file: reports,
        find: "context: purpose === 'exchange' ?",
        replace: "context: purpose === 'exchange' || purpose === 'catchUp' ?",
      },
    ],
    caughtBy: test(majority, 'is found by r1 and r3 as soon as r1 votes again, if r3 has the log from %s (era: %s)'),
  },
  {
    name: 'majority-barrier-ignores-context',
    what: 'A barrier trusts positions, at which a sole survivor has spread other entries.',
    edits: [
      {
        file: reports,
        find: "context: purpose === 'exchange' ?",
        replace: "context: purpose === 'exchange' || purpose === 'everything' ?",
      },
    ],
    caughtBy: test(majority, 'is in r3 once a barrier of r2 counts r3'),
  },
  {
    name: 'majority-no-anti-entropy-at-equal-positions',
    what: 'A call waits for good if states differ at equal positions while the regions are under load.',
    edits: [
      {
        file: unreportedState,
        find: 'if (held.length === 0 || monoMs - sinceMs >= heldWaitMs)',
        replace: 'if (sinceMs < 0)',
      },
    ],
    caughtBy: test(majority, 'is found by r3 and r2, although r3 has taken that entry: a %s'),
  },
  {
    name: 'majority-no-pull-past-held-part',
    what: 'A call does not pull the entries that follow a held-back part of a lost region.',
    edits: [
      {
        file: unreportedState,
        find: '      this.#parts.logReceiver.pullUnreported(source, origin);\n',
        replace: '',
      },
    ],
    caughtBy: test(majority, 'a majority read in r3 finds that entry at once'),
  },
  {
    name: 'majority-parts-wait-for-eviction',
    what: "The parts of a lost region's transaction are pulled only once it is evicted.",
    edits: [
      {
        file: `${source}/regions/log/lost-logs.ts`,
        find: 'if (isDown || isGone(origin, known))',
        replace: 'if (isGone(origin, known) || (isDown && origin < 0))',
      },
    ],
    caughtBy: test(
      majority,
      'a majority read in r3 finds a whole later transaction, of which another part follows the held one',
    ),
  },
];
