import { SeededRandom } from '@skerry/base';
import type { Answer } from '@skerry/protocol';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { retryDelayMs, Call, type CallAction, type CallOptions } from './call.ts';
import { applied, errorAnswer, keyAnswer } from '../testing/fake-cluster.ts';

const start = 1_000;
const random = new SeededRandom(1);
const write = (change: Partial<CallOptions> = {}): Call =>
  new Call({ write: true, repeatable: true, timeoutMs: 1_000, graceMs: 750, random, ...change }, start);
const read = (change: Partial<CallOptions> = {}): Call => write({ write: false, graceMs: 250, ...change });
const expired = (outcome: 'notApplied' | 'undecided' | null): CallAction => ({
  kind: 'settle',
  settlement: { kind: 'expired', outcome },
});
const failed = (code: string, definite: boolean): object => ({
  kind: 'settle',
  settlement: { kind: 'failed', code, definite },
});

describe('a repeatable administrative change', () => {
  const sent = (): Call => {
    const call = read({ isChange: true });
    call.ready(start);
    return call;
  };

  it('is refused definitely only if no earlier attempt was lost', () => {
    expect(sent().answered(errorAnswer('UPGRADE_FIRST'), start)).toMatchObject(failed('UPGRADE_FIRST', true));
    const call = sent();
    call.lost(start);
    call.ready(start);
    expect(call.answered(errorAnswer('UPGRADE_FIRST'), start)).toMatchObject(failed('UPGRADE_FIRST', false));
  });

  it('is indefinite if it is aborted after it was sent', () => {
    expect(read({ isChange: true }).stop('ABORTED')).toMatchObject(failed('ABORTED', true));
    expect(sent().stop('ABORTED')).toMatchObject(failed('ABORTED', false));
  });
});

describe('a non-blocking write', () => {
  it('is notApplied if it was not sent before its deadline', () => {
    const call = write();
    expect(call.tick(start + 999)).toEqual({ kind: 'wait', untilMs: start + 1_000 });
    expect(call.tick(start + 1_000)).toEqual(expired('notApplied'));
  });

  it('sends the remaining time as its timeout', () => {
    expect(write().ready(start + 300)).toEqual({ kind: 'send', timeoutMs: 700, retry: false });
  });

  it('waits for the grace period after its deadline if an attempt is in flight, and is then undecided', () => {
    const call = write();
    call.ready(start);
    expect(call.tick(start + 1_000)).toEqual({ kind: 'wait', untilMs: start + 1_750 });
    expect(call.tick(start + 1_750)).toEqual(expired('undecided'));
  });

  it('accepts an applied or notApplied response that arrives within the grace period', () => {
    for (const outcome of ['applied', 'notApplied'] as const) {
      const call = write();
      call.ready(start);
      const answer = keyAnswer({ outcome, timeout: outcome === 'notApplied', valid: outcome === 'applied' });
      expect(call.answered(answer, start + 1_400)).toEqual({ kind: 'settle', settlement: { kind: 'answer', answer } });
    }
  });

  it.each([
    [{}, true],
    [{ ticket: 't' }, false],
  ])('that is retried and gets a schema violation with the fields %j has definite: %s', (ticket, definite) => {
    const call = write();
    call.ready(start);
    call.lost(start);
    call.ready(start);
    const violation = { kind: 'error', code: 'SCHEMA_VIOLATION', detail: '', ...ticket } as const;
    expect(call.answered(violation, start)).toMatchObject(failed('SCHEMA_VIOLATION', definite));
  });

  it('is sent again as a retry after its connection was lost', () => {
    const call = write();
    call.ready(start);
    expect(call.lost(start + 100)).toMatchObject({ kind: 'wait' });
    expect(call.ready(start + 200)).toEqual({ kind: 'send', timeoutMs: 800, retry: true });
  });

  it('is retried with a timeout of 0, to fence it, if its connection is lost after the deadline', () => {
    const call = write();
    call.ready(start);
    call.lost(start + 1_200);
    expect(call.ready(start + 1_300)).toEqual({ kind: 'send', timeoutMs: 0, retry: true });
    expect(call.tick(start + 1_750)).toEqual(expired('undecided'));
  });

  it('is undecided if its connection is lost and the client does not reconnect in time', () => {
    const call = write();
    call.ready(start);
    call.lost(start + 100);
    expect(call.tick(start + 1_749)).toMatchObject({ kind: 'wait' });
    expect(call.tick(start + 1_750)).toEqual(expired('undecided'));
  });

  it('is notApplied if every attempt was definitely refused', () => {
    const call = write();
    call.ready(start);
    call.answered(errorAnswer('NO_LEADER'), start + 10);
    expect(call.tick(start + 1_000)).toEqual(expired('notApplied'));
  });

  it('fails immediately with OVERLOADED', () => {
    const call = write();
    call.ready(start);
    expect(call.answered(errorAnswer('OVERLOADED'), start + 1)).toMatchObject(failed('OVERLOADED', true));
  });
});

describe('a blocking write', () => {
  const blocking = (): Call => write({ timeoutMs: null });

  it('has no deadline', () => {
    const call = blocking();
    expect(call.tick(start + 1e12)).toEqual({ kind: 'wait', untilMs: Number.POSITIVE_INFINITY });
    expect(call.ready(start + 1e12)).toEqual({ kind: 'send', timeoutMs: null, retry: false });
    call.lost(start + 1e12);
    expect(call.tick(start + 2e12)).toEqual({ kind: 'wait', untilMs: Number.POSITIVE_INFINITY });
  });

  it.each(['NO_LEADER', 'STOPPING', 'OVERLOADED', 'RATE_LIMITED'] as const)(
    'is retried after %s, with a backoff',
    (code) => {
      const call = blocking();
      call.ready(start);
      const action = call.answered(errorAnswer(code), start);
      expect(action).toMatchObject({ kind: 'wait' });
      const { untilMs } = action as { untilMs: number };
      expect(untilMs).toBeGreaterThan(start);
      expect(call.ready(untilMs - 0.5)).toMatchObject({ kind: 'wait' });
      // A node that is stopping may have put it in a log.
      expect(call.ready(untilMs)).toEqual({ kind: 'send', timeoutMs: null, retry: code === 'STOPPING' });
    },
  );

  it('fails with STORAGE_FULL when nothing was applied', () => {
    const call = blocking();
    call.ready(start);
    expect(call.answered(errorAnswer('STORAGE_FULL'), start)).toMatchObject(failed('STORAGE_FULL', true));
  });

  it('is retried after STORAGE_FULL if an earlier attempt may have been applied', () => {
    const call = blocking();
    call.ready(start);
    call.lost(start);
    call.ready(start);
    expect(call.answered(errorAnswer('STORAGE_FULL'), start)).toMatchObject({ kind: 'wait' });
  });

  it('fails definitely with LEASE_NOT_FOUND, even if the response to an earlier attempt was lost', () => {
    const call = blocking();
    call.ready(start);
    call.lost(start);
    call.ready(start);
    expect(call.answered(errorAnswer('LEASE_NOT_FOUND'), start)).toMatchObject(failed('LEASE_NOT_FOUND', true));
  });
});

describe('a write that a node rejects as too large', () => {
  it('fails with an unknown outcome only if an earlier attempt got no response and may have been applied', () => {
    const call = write();
    call.ready(start);
    call.lost(start);
    call.ready(start);
    expect(call.answered(errorAnswer('VALUE_TOO_LARGE'), start)).toMatchObject(failed('VALUE_TOO_LARGE', false));
    const only = write();
    only.ready(start);
    expect(only.answered(errorAnswer('VALUE_TOO_LARGE'), start)).toMatchObject(failed('VALUE_TOO_LARGE', true));
  });
});

describe('a session that expired', () => {
  it('is renewed when no attempt can have been applied', () => {
    const call = write();
    call.ready(start);
    expect(call.answered(errorAnswer('SESSION_EXPIRED'), start)).toEqual({ kind: 'renew', greeting: 'last' });
    expect(call.ready(start)).toEqual({ kind: 'send', timeoutMs: 1_000, retry: false });
  });

  it('leaves the write undecided when an earlier attempt may have been applied, even a blocking one', () => {
    for (const timeoutMs of [1_000, null]) {
      const call = write({ timeoutMs });
      call.ready(start);
      call.lost(start);
      call.ready(start);
      expect(call.answered(errorAnswer('SESSION_EXPIRED'), start)).toEqual(expired('undecided'));
    }
  });

  it('is renewed at most three times, and the write then fails definitely', () => {
    for (const timeoutMs of [1_000, null]) {
      const call = write({ timeoutMs });
      for (const greeting of ['last', 'again', 'elsewhere']) {
        call.ready(start);
        expect(call.answered(errorAnswer('SESSION_EXPIRED'), start)).toEqual({ kind: 'renew', greeting });
      }
      call.ready(start);
      expect(call.answered(errorAnswer('SESSION_EXPIRED'), start)).toMatchObject({
        kind: 'settle',
        settlement: { kind: 'failed', code: 'SESSION_EXPIRED', definite: true },
      });
    }
  });

  it('leaves a write undecided if the node returns SEQUENCE_ANSWERED', () => {
    const call = write();
    call.ready(start);
    expect(call.answered(errorAnswer('SEQUENCE_ANSWERED'), start)).toEqual(expired('undecided'));
  });
});

describe('a write that is too large to send', () => {
  it('fails as not applied on the first attempt, and with an unknown outcome if an earlier attempt got no response', () => {
    const call = write();
    call.ready(start);
    expect(call.refuse('VALUE_TOO_LARGE', '')).toMatchObject(failed('VALUE_TOO_LARGE', true));
    const other = write();
    other.ready(start);
    other.lost(start);
    other.ready(start);
    expect(other.refuse('VALUE_TOO_LARGE', '')).toMatchObject(failed('VALUE_TOO_LARGE', false));
  });
});

describe('aborting a write or closing its client', () => {
  it('gives a definite error if the write was not sent', () => {
    expect(write().stop('ABORTED')).toMatchObject(failed('ABORTED', true));
  });

  it('gives an indefinite error while the write is in flight, and after its connection was lost', () => {
    const call = write();
    call.ready(start);
    expect(call.stop('ABORTED')).toMatchObject(failed('ABORTED', false));
    const other = write();
    other.ready(start);
    other.lost(start);
    expect(other.stop('CLOSED')).toMatchObject(failed('CLOSED', false));
  });

  it('settles the call only once, and later events are ignored', () => {
    const call = write();
    call.stop('ABORTED');
    expect(call.stop('CLOSED')).toMatchObject({ kind: 'wait' });
    expect(call.answered(applied, start)).toMatchObject({ kind: 'wait' });
  });
});

describe('when its region is lost, a write', () => {
  it('that may have been applied is undecided and is not retried in another region', () => {
    const call = write({ timeoutMs: null });
    call.ready(start);
    call.lost(start);
    expect(call.regionLost(start)).toEqual(expired('undecided'));
  });

  it('that was never sent can be sent to another region', () => {
    const call = write({ timeoutMs: null });
    expect(call.regionLost(start)).toMatchObject({ kind: 'wait' });
    expect(call.ready(start)).toMatchObject({ kind: 'send', retry: false });
  });
});

describe('a call that is not a write', () => {
  it('has no outcome when it times out', () => {
    const call = read();
    call.ready(start);
    expect(call.tick(start + 1_249)).toMatchObject({ kind: 'wait' });
    expect(call.tick(start + 1_250)).toEqual(expired(null));
  });

  it('is retried each time its connection is lost', () => {
    const call = read({ timeoutMs: null });
    for (let i = 0; i < 5; i++) {
      expect(call.ready(start)).toEqual({ kind: 'send', timeoutMs: null, retry: false });
      expect(call.lost(start)).toMatchObject({ kind: 'wait' });
    }
  });

  it('fails indefinitely with CONNECTION_LOST if it is not repeatable', () => {
    const call = read({ repeatable: false, timeoutMs: null });
    call.ready(start);
    expect(call.lost(start)).toMatchObject(failed('CONNECTION_LOST', false));
  });
});

describe('the retry delay', () => {
  it('grows with each failure, has jitter, and is at most one second', () => {
    const many = (failures: number): number[] => Array.from({ length: 200 }, () => retryDelayMs(failures, random));
    expect(Math.max(...many(0))).toBeLessThanOrEqual(20);
    expect(Math.max(...many(3))).toBeGreaterThan(40);
    expect(Math.max(...many(60))).toBeLessThanOrEqual(1_000);
    expect(new Set(many(60)).size).toBeGreaterThan(50);
  });
});

/** I8, against everything a network and a node may do: who says definite must know. */
describe('a definite outcome', () => {
  type Event = 'ready' | 'lost' | 'late' | 'abort' | Answer;
  const events = fc.array(
    fc.oneof(
      fc.constantFrom<Event>('ready', 'ready', 'ready', 'lost', 'late'),
      fc.constantFrom<Event>('abort'),
      fc.constantFrom<Event>(
        ...(
          [
            'NO_LEADER',
            'STOPPING',
            'OVERLOADED',
            'STORAGE_FULL',
            'SESSION_EXPIRED',
            'SEQUENCE_ANSWERED',
            'PENDING_FULL',
          ] as const
        ).map((code) => errorAnswer(code)),
      ),
    ),
    { maxLength: 14 },
  );

  it('is never reported while an attempt that may have been applied has no response', () => {
    fc.assert(
      fc.property(events, fc.constantFrom(null, 1_000), (list, timeoutMs) => {
        const call = write({ timeoutMs });
        let nowMs = start;
        let onWire = false;
        /** Some attempt left, and neither its result nor a refusal of it came back. */
        let unknown = false;
        for (const event of list) {
          nowMs += 200;
          let action: CallAction;
          if (event === 'ready') action = call.ready(nowMs);
          else if (event === 'lost') {
            unknown ||= onWire;
            onWire = false;
            action = call.lost(nowMs);
          } else if (event === 'late') action = call.tick((nowMs += 700));
          else if (event === 'abort') action = call.stop('ABORTED');
          else {
            if (!onWire) continue;
            unknown ||= event.kind === 'error' && (event.code === 'STOPPING' || event.code === 'SEQUENCE_ANSWERED');
            onWire = false;
            action = call.answered(event, nowMs);
          }
          if (action.kind === 'send') {
            expect(action.retry).toBe(unknown);
            onWire = true;
          }
          if (action.kind === 'renew') expect(unknown).toBe(false);
          if (action.kind !== 'settle') continue;
          const { settlement } = action;
          const definite =
            settlement.kind === 'expired'
              ? settlement.outcome !== 'undecided'
              : settlement.kind === 'failed' && settlement.definite;
          if (unknown || onWire) expect(definite).toBe(false);
          return;
        }
      }),
      { numRuns: 3_000 },
    );
  });
});
