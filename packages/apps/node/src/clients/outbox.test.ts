import type { ServerMessage } from '@skerry/protocol';
import { beforeEach, describe, expect, test } from 'vitest';
import { defaultClientLimits } from './limits.ts';
import { SlowSocket } from '../testing/slow-socket.ts';
import { Outbox } from './outbox.ts';

let socket: SlowSocket;
let outbox: Outbox;
let nowMs: number;
let turn: number;
let nextTurns: (() => void)[];
beforeEach(() => {
  socket = new SlowSocket();
  nowMs = 0;
  turn = 0;
  nextTurns = [];
  outbox = new Outbox(socket, {
    limits: defaultClientLimits,
    nowMs: () => nowMs,
    turn: () => turn,
    nextTurn: (run) => nextTurns.push(run),
    onBacklogLow: () => {},
  });
});

/** Lets all sent data through the socket, for as many turns as it takes. */
function passAll(): void {
  socket.pass();
  while (nextTurns.length > 0) {
    turn++;
    for (const run of nextTurns.splice(0)) run();
    socket.pass();
  }
}

const answer = (requestId: number, bytes: number): ServerMessage => ({
  kind: 'answer',
  requestId,
  answer: { kind: 'key', valid: true, timeout: false, value: new Uint8Array(bytes), version: '1' },
});
const watched = (requestId: number, cursor: string, bytes: number): ServerMessage => ({
  kind: 'answer',
  requestId,
  answer: { kind: 'watch', events: [{ key: 'k', value: new Uint8Array(bytes), version: '1' }], cursor },
});
const pong: ServerMessage = { kind: 'pong', nonce: 1 };

/**
 * The sent messages in order: the request ID of a response, the cursor of a watch, or the kind of any other message.
 */
function order(): (number | string)[] {
  return socket.frames.flat().map((message) => {
    if (message.kind !== 'answer') return message.kind;
    return message.answer.kind === 'watch' ? message.answer.cursor : message.requestId;
  });
}

describe('the outbox of a client on a slow connection', () => {
  test('lets pongs, applied positions and small responses overtake large responses', () => {
    for (let id = 1; id <= 8; id++) outbox.push(answer(id, 500_000));
    outbox.flush();
    outbox.push(pong);
    outbox.push({ kind: 'seen', partitions: [] });
    outbox.push(answer(9, 100));
    outbox.flush();
    passAll();
    expect(order()).toEqual([1, 'pong', 'seen', 9, 2, 3, 4, 5, 6, 7, 8]);
  });

  test('keeps the events of one watch in order, even if a small batch follows a large one', () => {
    outbox.push(answer(1, 500_000));
    outbox.push(watched(2, 'first', 100_000));
    outbox.flush();
    outbox.push(watched(2, 'second', 10));
    outbox.push(watched(3, 'other', 10));
    outbox.flush();
    passAll();
    expect(order()).toEqual([1, 'other', 'first', 'second']);
  });

  test('keeps a small batch of a watch behind the pieces of a large one, which other responses overtake', () => {
    outbox.startPacing(false);
    outbox.push(watched(2, 'first', 100_000));
    outbox.flush();
    outbox.push(watched(2, 'second', 10));
    outbox.push(watched(3, 'other', 10));
    outbox.pushUrgent(pong);
    outbox.flush();
    passAll();
    expect(order()).toEqual(['piece', 'piece', 'pong']);
    outbox.acknowledge({ kind: 'ack', count: 2, timeMs: 0 });
    outbox.flushAll();
    passAll();
    expect(order().filter((kind) => kind !== 'piece')).toEqual(['pong', 'other', 'second']);
    expect(order().slice(-2)).toEqual(['piece', 'second']);
  });

  test('sends the goodbye after all responses', () => {
    outbox.push(answer(1, 500_000));
    outbox.push(answer(2, 500_000));
    outbox.push({ kind: 'goodbye', code: 'STOPPING', detail: '' });
    outbox.flushAll();
    passAll();
    expect(order()).toEqual([1, 2, 'goodbye']);
  });

  test('splits the responses of a turn into frames of about 64 KiB', () => {
    for (let id = 1; id <= 400; id++) outbox.push(answer(id, 1_000));
    outbox.flush();
    passAll();
    expect(socket.frames.flat()).toHaveLength(400);
    expect(Math.max(...socket.frames.map((frame) => frame.length))).toBeLessThan(70);
  });

  test('counts as stuck only when no data has been sent for the timeout', () => {
    for (let id = 1; id <= 12; id++) outbox.push(answer(id, 500_000));
    outbox.flush();
    expect(socket.paused).toBe(true);
    for (let i = 0; i < 6; i++) {
      nowMs += 8_000;
      expect(outbox.isStuckTooLong(nowMs)).toBe(false);
      socket.pass(1);
    }
    nowMs += 10_001;
    expect(outbox.isStuckTooLong(nowMs)).toBe(true);
    passAll();
    expect(socket.paused).toBe(false);
  });

  test('spreads a large backlog over several turns, even if the socket accepts everything immediately', () => {
    for (let id = 1; id <= 12; id++) outbox.push(answer(id, 500_000));
    outbox.flush();
    socket.pass();
    expect(socket.frames).toHaveLength(2);
    passAll();
    expect(socket.frames).toHaveLength(12);
    expect(turn).toBe(5);
  });
});
