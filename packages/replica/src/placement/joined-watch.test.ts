import { noProgress } from '@skerry/api';
import { expect, test } from 'vitest';
import type { WatchPage } from '../turn/replica-api.ts';
import { JoinedWatch } from './joined-watch.ts';

interface Source {
  readonly to: string;
  readonly request: { readonly operation: { readonly cursor: string } };
  readonly onAnswer: (page: WatchPage) => void;
  readonly onEnd: () => void;
}

/** A whole watch of two partitions, of which node `a` hosts the first and node `b` the second. */
function setUp(oldNodes: Set<string>) {
  const unanswered: Source[] = [];
  const open = new Map<string, Source>();
  const timers: (() => void)[] = [];
  const pages: WatchPage[] = [];
  const context = {
    turn: {
      options: { region: 'r' },
      slices: { count: 2, roots: 2 },
      epoch: { value: 0 },
      now: { monoMs: 0 },
      at: (_: number, run: () => void) => timers.push(run),
      answer: (_: number, page: WatchPage) => pages.push(page),
    },
    forwarder: { groupByNode: (ids: number[]) => ids.map((id) => ({ to: 'ab'[id], partitions: [id] })) },
    subRequests: {
      send: (source: Source) => {
        unanswered.push(source);
        open.set(source.to, source);
        return { ready: () => {}, cancel: () => {} };
      },
    },
  };
  const whole = { prefixes: [], sync: false, seen: [] };
  const operation = { kind: 'watch', key: '', prefix: true, cursor: '', whole } as const;
  const watch = new JoinedWatch(
    context as never,
    { handle: 1, operation, partitions: [0, 1], onOver: () => {} } as never,
  );

  /** Responds to all sub-requests. Returns whether each state that the client received meanwhile was whole. */
  const settle = (): boolean[] => {
    for (let source = unanswered.shift(); source !== undefined; source = unanswered.shift()) {
      source.onAnswer({
        kind: 'watch',
        events: [],
        cursor: 'r:5.5',
        ...(source.request.operation.cursor === '' && { reset: 'last' }),
        ...(!oldNodes.has(source.to) && { whole: noProgress }),
      });
      watch.ready();
    }
    const states = pages.splice(0).filter(({ reset }) => reset === 'last');
    return states.map((page) => page.whole !== undefined);
  };
  const restart = (node: string): boolean[] => {
    open.get(node)!.onEnd();
    for (const run of timers.splice(0)) run();
    return settle();
  };
  return { settle, restart };
}

test('a watch across nodes sends a whole state once its last node of 0.4 is upgraded, and a plain one after a downgrade', () => {
  const oldNodes = new Set(['a', 'b']);
  const { settle, restart } = setUp(oldNodes);
  expect(settle()).toEqual([false]);
  oldNodes.delete('a');
  expect(restart('a')).toEqual([]);
  oldNodes.delete('b');
  expect(restart('b')).toEqual([true]);
  expect(restart('b')).toEqual([]);
  oldNodes.add('a');
  expect(restart('a')).toEqual([false]);
});
