import type { ClientMessage } from '@skerry/protocol';
import { beforeEach, expect, test } from 'vitest';
import { SlowSocket } from '../testing/slow-socket.ts';
import { Inbox, type InboxHost } from './inbox.ts';

let socket: SlowSocket;
let host: InboxHost;
let inbox: Inbox;
let nowMs: number;
let turn: number;
let turns: (() => void)[];
let held: boolean;
/** Nonces of the pings that were handled. */
let handled: number[];

beforeEach(() => {
  socket = new SlowSocket();
  nowMs = 0;
  turn = 0;
  turns = [];
  held = false;
  handled = [];
  host = {
    nowMs: () => nowMs,
    turn: () => turn,
    nextTurn: (run) => turns.push(run),
    paceSetup: (step) => step(),
    backlog: new Set(),
  };
  inbox = new Inbox(socket, host, {
    isBlocked: () => held,
    handle: (message) => {
      nowMs += 0.1;
      if (message.kind === 'ping') handled.push(message.nonce);
    },
  });
});

const pings = (from: number, count: number): readonly ClientMessage[] =>
  Array.from({ length: count }, (_, at) => ({ kind: 'ping', nonce: from + at }));

function nextTurn(): void {
  turn++;
  const due = turns;
  turns = [];
  for (const run of due) run();
}

test.each([
  ['one frame', (count: number) => inbox.add(pings(0, count))],
  ['separate frames', (count: number) => pings(0, count).forEach((ping) => inbox.add([ping]))],
])('messages that arrive in %s are processed in order, for at most 2 ms per turn', (_, send) => {
  send(100);
  expect(handled.length).toBe(32);
  expect(socket.paused).toBe(true);
  while (turns.length > 0) nextTurn();
  expect(handled).toEqual(Array.from({ length: 100 }, (_, at) => at));
  expect(socket.paused).toBe(false);
});

test('the inbox pauses for a client that does not read its responses, and later resumes where it stopped', () => {
  inbox.add(pings(0, 100));
  held = true;
  nextTurn();
  nextTurn();
  expect(handled.length).toBe(32);
  held = false;
  inbox.read();
  while (turns.length > 0) nextTurn();
  expect(handled.length).toBe(100);
  expect(socket.paused).toBe(false);
});

test('clients with a backlog share the time budget of one event-loop iteration, so that many such clients do not delay heartbeats', () => {
  const reader = { isBlocked: () => false, handle: () => void (nowMs += 0.001) };
  for (let count = 0; count < 50; count++) new Inbox(new SlowSocket(), host, reader).add(pings(0, 5_000));
  const startMs = nowMs;
  nextTurn();
  expect(nowMs - startMs).toBeLessThan(5);
});

test('a client that sends little is neither paused nor kept waiting', () => {
  for (let at = 0; at < 10; at++) {
    inbox.add(pings(at, 1));
    expect(handled.length).toBe(at + 1);
    nextTurn();
  }
  expect(turns).toEqual([]);
  expect(socket.paused).toBe(false);
});

const hello = { kind: 'hello' } as ClientMessage;
const request = { kind: 'request', operation: { kind: 'leaseGrant' } } as ClientMessage;

test("a connection's hello and first request wait in the setup queue, and it is paused if it sends more meanwhile", () => {
  const steps: (() => void)[] = [];
  host.paceSetup = (step) => steps.push(step);
  inbox.add([hello, ...pings(0, 1)]);
  inbox.read();
  expect([handled, socket.paused]).toEqual([[], false]);
  inbox.add(pings(1, 1));
  expect([handled, socket.paused, steps.length]).toEqual([[], true, 1]);
  steps.shift()!();
  expect([handled, socket.paused]).toEqual([[0, 1], false]);

  inbox.add([request, ...pings(2, 1)]);
  expect(handled).toEqual([0, 1]);
  steps.shift()!();
  inbox.add([request, ...pings(3, 1)]);
  expect([handled, steps]).toEqual([[0, 1, 2, 3], []]);
});

test('the pings and renewals of a client that has sent no other request do not wait in the setup queue', () => {
  inbox.add([hello]);
  host.paceSetup = () => {};
  inbox.add([{ kind: 'request', operation: { kind: 'leaseKeepAlive' } } as ClientMessage, ...pings(0, 1)]);
  expect(handled).toEqual([0]);
});

test('a connection that ends while it is paused resumes reading, so that it can close cleanly', () => {
  inbox.add(pings(0, 100));
  expect(socket.paused).toBe(true);
  inbox.clear();
  expect(socket.paused).toBe(false);
});
