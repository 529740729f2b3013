import { isRuleRefusal } from '@skerry/delivery-records';
import { arrivalWaitMsMax, type HttpDeletedResponse } from '@skerry/protocol';
import type { Answer, WriteOperation } from '@skerry/replica';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, requireInTime } from './bodies.ts';
import { MultiStepRequest } from './multi-step.ts';
import { bulkCountdown } from './parameters.ts';
import { HttpError } from './problem.ts';

/**
 * The number of keys deleted concurrently. Each batch completes before the next starts, so that other requests are not
 * starved.
 */
const keysPerBatch = 128;

type ListAnswer = Extract<Answer, { kind: 'list' }>;

interface Step {
  readonly key: string;
  readonly leftMs: () => number | null;
}

interface Deletion {
  readonly prefix: string;
  readonly leftMs: () => number | null;
  readonly waitsForRegions: boolean;
  /** The request names no regions, so it waits briefly for the keys that are on their way. */
  readonly awaitsArrivals: boolean;
  readonly hasBypass: boolean;
}

/** Deletes the keys of all types under a prefix, and returns their count. Expired values are deleted but not counted. */
export async function deletePrefix(
  dispatcher: HttpDispatcher,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<HttpDeletedResponse> {
  const parameters = dispatcher.parameters(reply, ['prefix', 'all', 'bypass', 'blocking', 'timeout']);
  const { prefix, all = false } = parameters;
  if (prefix === undefined)
    throw new HttpError('BAD_REQUEST', 'prefix: is required; to delete one key, use /v1/kv/<key>');
  // In a script, an empty prefix is often an unset variable.
  if (prefix === '' && !all) throw new HttpError('BAD_REQUEST', 'prefix: is empty; to delete every key, set all=true');
  if (request.headers['if-match'] !== undefined || request.headers['if-none-match'] !== undefined)
    throw new HttpError('BAD_REQUEST', 'If-Match and If-None-Match apply only to a single key');
  return {
    deleted: await deleteSteps(dispatcher, reply, {
      prefix,
      leftMs: bulkCountdown(parameters),
      waitsForRegions: (parameters.regions ?? 1) !== 1,
      awaitsArrivals: parameters.regions === undefined && dispatcher.hasOtherRegions,
      hasBypass: parameters.bypass !== undefined,
    }),
    region: dispatcher.region,
  };
}

/**
 * A second pass removes the writes that a read of other regions brings in. It spares local writes made
 * since the first pass (I19).
 */
async function deleteSteps(dispatcher: HttpDispatcher, reply: FastifyReply, deletion: Deletion): Promise<number> {
  const { prefix, leftMs, waitsForRegions, awaitsArrivals, hasBypass } = deletion;
  const steps = new MultiStepRequest(dispatcher, reply, {
    scope: { key: prefix, prefix: true },
    leftMs,
  });
  let deleted = 0;
  // Each pending call adds a `close` listener to detect a client disconnect.
  reply.raw.setMaxListeners(2 * keysPerBatch);
  const local = <T>(calls: () => Promise<T>): Promise<T> => dispatcher.withoutRegions(reply, calls);
  const runPass = async (remove: typeof deleteOne): Promise<void> => {
    for (let after: string | null = ''; after !== null;) {
      const query = {
        kind: 'list',
        prefix,
        after,
        limit: keysPerBatch,
        keysOnly: true,
        withExpired: true,
        consistent: true,
      } as const;
      const operation = hasBypass ? query : ({ ...query, toDelete: true } as const);
      const page: ListAnswer = expectAnswer(await dispatcher.list(reply, operation, leftMs()), 'list');
      requireInTime(page);
      const results = await local(() =>
        Promise.allSettled(
          page.entries.map(async ({ key, expired }) => (await remove(dispatcher, reply, { key, leftMs })) && !expired),
        ),
      );
      deleted += results.filter((one) => one.status === 'fulfilled' && one.value).length;
      const failed = results.find((one) => one.status === 'rejected');
      if (failed !== undefined) throw failed.reason;
      after = page.next;
    }
  };
  try {
    if ((await local(() => steps.lookup())) === null) {
      await local(() => runPass(deleteOne));
      if (awaitsArrivals)
        await dispatcher.awaitArrivals(
          reply,
          prefix,
          Math.floor(Math.min(arrivalWaitMsMax, (leftMs() ?? Infinity) / 2)),
        );
      if (waitsForRegions || awaitsArrivals) await runPass(deleteRemoteWrites);
    }
    await steps.complete();
    // An earlier request may have deleted keys, and timed out before other regions confirmed that.
    if (waitsForRegions) {
      const confirmed = expectAnswer(await dispatcher.read(reply, { kind: 'replicated' }, leftMs()), 'replicated');
      requireInTime({ ...confirmed, outcome: 'applied' });
    }
  } catch (error) {
    if (!(error instanceof HttpError)) throw error;
    const { code, detail, details } = error.problem;
    // An earlier request with the same idempotency key may have deleted keys.
    if (isRuleRefusal(code) && deleted === 0 && steps.idempotency === undefined) throw error;
    const rest = `at least ${deleted} keys were deleted; repeat the request to delete the rest`;
    throw new HttpError(code, `${detail}; ${rest}`, { definite: false, deleted, details });
  }
  return deleted;
}

/** Returns whether the key existed. One transaction checks and deletes it, so that two callers cannot both count it. */
async function deleteOne(dispatcher: HttpDispatcher, reply: FastifyReply, { key, leftMs }: Step): Promise<boolean> {
  const operation: WriteOperation = {
    kind: 'txn',
    compares: [{ kind: 'version', key, relation: '=', version: null }],
    // A value that has expired counts as absent, but a late extension could still bring it back.
    then: [{ kind: 'delete', key }],
    otherwise: [{ kind: 'delete', key }],
  };
  const answer = await dispatcher.write(reply, operation, {
    key,
    timeoutMs: leftMs(),
    idempotency: dispatcher.idempotency(reply, key),
  });
  const { succeeded, ...done } = expectAnswer(answer, 'txn');
  requireInTime(done);
  return !succeeded;
}

/** Returns false if a local write keeps the key. */
async function deleteRemoteWrites(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  { key, leftMs }: Step,
): Promise<boolean> {
  const removal: WriteOperation = { kind: 'delete', key, consistent: true, remoteOnly: true };
  const idempotency = dispatcher.idempotency(reply, `\0remote/${key}`);
  requireInTime(expectAnswer(await dispatcher.write(reply, removal, { key, timeoutMs: leftMs(), idempotency }), 'key'));
  const compares = [{ kind: 'version', key, relation: '=', version: null }] as const;
  const check: WriteOperation = { kind: 'txn', compares, then: [], otherwise: [] };
  const { succeeded, ...done } = expectAnswer(
    await dispatcher.write(reply, check, { key, timeoutMs: leftMs() }),
    'txn',
  );
  requireInTime(done);
  return succeeded;
}
