import { errorDetailTypes, type Answer, type ErrorDetails, type Violation } from '@skerry/api';
import { list, Refusal, type Field } from './layout.ts';

/*
 * The structured forms of facts that clients of 0.5 and earlier get only as text: the `details` of an error, the `encryption` of a violation, and
 * `waitsForTurn` of the voters.
 */

/** The client can read these fields. It announces this before its first request. */
export const detailsFeature = 'details';

const detailLayout: Field<readonly [name: string, value: string | number]> = {
  name: 'error detail',
  write: (pair) => pair,
  read: (wire) => {
    if (Array.isArray(wire) && wire.length === 2 && typeof wire[0] === 'string') return wire as [string, string];
    throw new Refusal('BAD_REQUEST', 'expected a name and a value');
  },
};
const pairsLayout = list(detailLayout);

export const errorDetailsLayout: Field<ErrorDetails> = {
  name: 'array of [name, value]',
  write: (details) => pairsLayout.write(Object.entries(details)),
  read: (wire) =>
    Object.fromEntries(
      pairsLayout.read(wire).filter(([name, value]) => typeof value === Reflect.get(errorDetailTypes, name)),
    ),
};

/** Returns the response as a client that has not announced {@link detailsFeature} can read it. */
export function withoutDetails<A extends Answer>(answer: A): A {
  const plain: Answer = answer;
  if (plain.kind === 'error' && plain.details !== undefined) {
    const { details: _, ...known } = plain;
    return known as A;
  }
  if (plain.kind === 'voters') {
    const { waitsForTurn: _, ...known } = plain;
    return known as A;
  }
  return plain.kind === 'validation' ? (mapViolations(plain, ({ encryption: _, ...known }) => known) as A) : answer;
}

function mapViolations(
  answer: Extract<Answer, { kind: 'validation' }>,
  map: (violation: Violation) => Violation,
): Answer {
  return {
    ...answer,
    results: answer.results.map((result) => ({ ...result, violations: result.violations.map(map) })),
  };
}
