import { InvariantError } from '@skerry/base';
import { expect, test } from 'vitest';
import {
  activeOf,
  announcedOf,
  failureOf,
  initialState,
  mayRunCandidate,
  type Checked,
  type InstanceState,
} from './instance-state.ts';
import { transition, type InstanceEvent } from './instance-transition.ts';

type Event = InstanceEvent<null>;

function checked(digest: string, rollout: string | null = null): Checked<null> {
  return { version: { entries: new Map(), digest, rollout, memory: () => '' }, value: null };
}

const [v1, v2, candidate] = [checked('v1'), checked('v2'), checked('c', 'r1')];

const begin = (target: Checked<null>): Event => ({
  kind: 'activationBegan',
  target,
  isCandidate: target.version.rollout !== null,
});
const slow: Event = { kind: 'activationSlow' };
const succeed: Event = { kind: 'activationSucceeded' };
const fail = (reason: string | null = null): Event => ({ kind: 'activationFailed', reason });
const report: Event = { kind: 'failureReported' };
const withdraw = (hasSucceeded: boolean): Event => ({ kind: 'withdrawalEnded', hasSucceeded });
const keep = (target: Checked<null>): Event => ({ kind: 'kept', target, revision: '1' });
const close: Event = { kind: 'closeRequested' };
const review = ({ version }: Checked<null>, rollout: 'open' | 'aborted' | 'promoted'): Event => ({
  kind: 'reviewed',
  wanted: version,
  hasTrial: rollout === 'open',
  isPromoted: () => rollout === 'promoted',
});

const onV1 = [begin(v1), succeed];
const onCandidate = [...onV1, begin(candidate), succeed];

function after(events: readonly Event[]): InstanceState<null> {
  return events.reduce<InstanceState<null>>((state, event) => transition(state, event), initialState);
}

/** The state's name, followed by the facts that hold in it. */
function summaryOf({ lifecycle, application, good }: InstanceState<null>): string {
  const facts = {
    active: activeOf(application)?.version.digest,
    good: good?.version.digest,
    announced: announcedOf(application)?.digest,
    failure: failureOf(application),
  };
  return [
    application.kind,
    ...Object.entries(facts).flatMap(([name, value]) => (value ? [`${name}=${value}`] : [])),
    ...(mayRunCandidate(application) ? ['exposed'] : []),
    ...(lifecycle === 'open' ? [] : [lifecycle]),
  ].join(' ');
}

test.each<[name: string, events: readonly Event[], expected: string]>([
  ['an activated stored version becomes the good one', onV1, 'stored active=v1 good=v1'],
  ['a seed does not replace the good version', [...onV1, { kind: 'seeded', target: v2 }], 'stored active=v1 good=v1'],
  ['a candidate does not become the good version', onCandidate, 'candidate active=c good=v1 exposed'],
  [
    'a candidate counts from the start of its activation',
    [...onV1, begin(candidate)],
    'activating active=v1 good=v1 exposed',
  ],
  [
    'a candidate counts until the return has succeeded',
    [...onCandidate, begin(v1)],
    'activating active=c good=v1 exposed',
  ],
  ['a return ends the candidate', [...onCandidate, ...onV1], 'stored active=v1 good=v1'],
  ['a slow stored version is not announced', [begin(v1), slow], 'activating'],
  [
    'a slow candidate stays announced while its failure is reported',
    [begin(candidate), slow, fail()],
    'failing announced=c exposed',
  ],
  [
    'a failed candidate may have left values behind',
    [...onV1, begin(candidate), slow, fail(), report],
    'tainted good=v1 exposed',
  ],
  [
    'a failed stored version leaves no version active',
    [...onV1, begin(v2), fail('x'), report],
    'inactive good=v1 failure=x',
  ],
  [
    'a failed return may leave the candidate in use',
    [...onCandidate, begin(v1), fail('x'), report],
    'tainted good=v1 failure=x exposed',
  ],
  [
    'a failure outlasts a failed candidate and its withdrawal',
    [begin(v1), fail('x'), report, begin(candidate), fail(), report, withdraw(true)],
    'inactive failure=x',
  ],
  ['a success ends a failure', [begin(v1), fail('x'), report, ...onV1], 'stored active=v1 good=v1'],
  [
    'a failed withdrawal may leave the candidate in use',
    [begin(candidate), succeed, withdraw(false)],
    'tainted exposed',
  ],
  ['a damaged stored version is inactive', [...onV1, { kind: 'damaged', target: v1 }], 'inactive good=v1'],
  [
    'a damaged candidate may still be in use',
    [...onCandidate, { kind: 'damaged', target: candidate }],
    'tainted good=v1 exposed',
  ],
  [
    'a promotion makes the candidate the good version',
    [...onCandidate, review(candidate, 'promoted')],
    'stored active=c good=c',
  ],
  [
    'a promotion counts when a newer version is wanted',
    [...onCandidate, review(v2, 'promoted')],
    'stored active=c good=c',
  ],
  [
    'an aborted candidate stays active until the return',
    [...onCandidate, review(v1, 'aborted')],
    'candidate active=c good=v1 exposed',
  ],
  [
    'a candidate that equals the good version needs no return',
    [...onCandidate, keep(checked('c')), review(v2, 'aborted')],
    'stored active=c good=c',
  ],
  [
    'an outdated active version does not replace a newer good one',
    [...onV1, keep(v2), review(candidate, 'open')],
    'stored active=v1 good=v2',
  ],
  [
    'a review changes nothing during an activation',
    [...onCandidate, begin(v2), review(v2, 'promoted')],
    'activating active=c good=v1 exposed',
  ],
  [
    'a close leaves the candidate to the last step',
    [...onCandidate, close],
    'candidate active=c good=v1 exposed closing',
  ],
  ['a second close does not repeat the last step', [close, { kind: 'lastStepBegan' }, close], 'inactive closed'],
])('%s', (_, events, expected) => {
  expect(summaryOf(after(events))).toBe(expected);
});

test.each<[name: string, events: readonly Event[]]>([
  ['an activation during another one', [begin(v1), begin(v2)]],
  ['the end of an activation that has not begun', [succeed]],
  ['the report of an activation that has not failed', [begin(v1), report]],
])('%s is a broken invariant', (_, events) => {
  expect(() => after(events)).toThrow(InvariantError);
});
