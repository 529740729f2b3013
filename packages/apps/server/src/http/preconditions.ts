import { bareVersionOf, type VersionCondition } from '@skerry/protocol';
import type { Compare } from '@skerry/replica';
import type { FastifyRequest } from 'fastify';
import { readTags } from './entity-tags.ts';
import { HttpError } from './problem.ts';

export type VersionCompare = Extract<Compare, { kind: 'version' }>;

/**
 * Converts `If-Match: "version"`, `If-Match: *` or `If-None-Match: *` to a version comparison. Returns null if neither
 * header is present.
 */
export function preconditionOf({ headers }: FastifyRequest, key: string): VersionCompare | null {
  const { 'if-match': ifMatch, 'if-none-match': ifNoneMatch } = headers;
  if (ifMatch !== undefined && ifNoneMatch !== undefined)
    throw new HttpError('BAD_REQUEST', 'If-Match and If-None-Match cannot be combined');
  if (ifNoneMatch !== undefined) {
    if (ifNoneMatch.trim() !== '*') throw new HttpError('BAD_REQUEST', 'If-None-Match must be * on a write');
    return { kind: 'version', key, relation: '=', version: null };
  }
  if (ifMatch === undefined) return null;
  if (ifMatch.trim() === '*') return { kind: 'version', key, relation: '>', version: null };
  const [tag, second] = readTags(ifMatch);
  if (tag === undefined || second !== undefined)
    throw new HttpError('BAD_REQUEST', 'If-Match must be one quoted version, or *');
  return { kind: 'version', key, relation: '=', version: bareVersionOf(tag) };
}

/** The comparison as the precondition of a global write, which cannot be a transaction. */
export function conditionOf(compare: VersionCompare | null): VersionCondition | undefined {
  return compare === null ? undefined : { relation: compare.relation, version: compare.version };
}

/**
 * Rejects preconditions on writes that cannot be conditional, because the caller would assume that an ignored
 * precondition held.
 */
export function rejectPreconditions({ headers }: FastifyRequest): void {
  if (headers['if-match'] !== undefined || headers['if-none-match'] !== undefined)
    throw new HttpError(
      'BAD_REQUEST',
      'on writes, If-Match and If-None-Match are supported only under /v1/kv, for a set, a delete or a swap, and If-Match for the PUT of a document',
    );
}

/** Whether the `current` version (null if the key does not exist) satisfies the comparison. */
export function satisfiesPrecondition({ relation, version }: VersionCompare, current: string | null): boolean {
  return relation === '=' ? current === version : current !== null;
}

/** `isBehind` means that the version that the caller knows may not have reached this region yet. */
export function preconditionFailed(
  key: string,
  { region, isBehind }: { region: string; isBehind: boolean },
): HttpError {
  const lagHint = isBehind ? `; writes that this session saw in another region have not reached ${region} yet` : '';
  return new HttpError(
    'PRECONDITION_FAILED',
    `the current value of ${JSON.stringify(key)} does not satisfy the precondition${lagHint}`,
  );
}
