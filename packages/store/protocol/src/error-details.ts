import { errorDetailTypes, type Answer, type ErrorDetails, type Violation } from '@skerry/api';
import { list, Refusal, type Field } from './layout.ts';

/*
 * The structured forms of facts that nodes of 0.5 give only as text: the `details` of an error, the `encryption` of a violation, and
 * `waitsForTurn` of the voters. This is the only file that recognizes a node's message by its wording.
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

/** Completes a response of a node of 0.5 from its text. That wording is fixed, because the release is. */
export function withInferredDetails(answer: Answer): Answer {
  if (answer.kind === 'error') {
    const details = answer.details ?? inferredDetails(answer);
    return details === undefined ? answer : { ...answer, details };
  }
  if (answer.kind === 'voters')
    return answer.pending?.includes('timing.globalLockTtlMsMax apart') === true
      ? { ...answer, waitsForTurn: true }
      : answer;
  if (answer.kind !== 'validation') return answer;
  return mapViolations(answer, (violation) =>
    violation.rule === 'encryption' && violation.encryption === undefined
      ? { ...violation, encryption: violation.message.includes('is not encrypted with age:') ? 'age' : 'sops' }
      : violation,
  );
}

/** The details that the text of an error of 0.5 contains, if any. */
export function inferredDetails({
  code,
  detail = '',
}: {
  readonly code?: string;
  readonly detail?: string;
}): ErrorDetails | undefined {
  switch (code) {
    case 'FORBIDDEN': {
      const [, action] = /requires a role that allows "(operate|schema)"/.exec(detail) ?? [];
      return action === undefined ? undefined : { action };
    }
    case 'WRONG_TYPE': {
      const [, type] = /^the key is a (\w+)/.exec(detail) ?? [];
      return type === undefined ? undefined : { type };
    }
    case 'KEY_TOO_LONG':
    case 'VALUE_TOO_LARGE':
    case 'LIMIT_EXCEEDED': {
      const [, bytesMax, setting] = / bytes, the limit is (\d+)(?:; to allow more, raise (\S+))?/.exec(detail) ?? [];
      return bytesMax === undefined
        ? undefined
        : { bytesMax: Number(bytesMax), ...(setting !== undefined && { setting }) };
    }
    case 'NOT_FOUND':
      return detail.startsWith('/v1/') ? { route: detail } : undefined;
    default:
      return undefined;
  }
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
