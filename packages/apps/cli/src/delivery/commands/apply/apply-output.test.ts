import type { RolloutProgress, TargetEvent, TargetResult } from '@skerry/delivery';
import { expect, test } from 'vitest';
import type { OutputFormat } from '../../../shared/output/format.ts';
import { abortedResult, rolloutOutcome, targetResult, times } from '../../../testing/repository-plans.ts';
import { testTerminal } from '../../../testing/test-terminal.ts';
import { ApplyProgress } from './apply-progress.ts';
import { applySummaryText } from './apply-summary.ts';

function step(prefix: string, event: RolloutProgress['event'], healthy = 0): TargetEvent {
  const tally = { selected: 1, healthy, pending: 1 - healthy, waiting: 0, gone: 0, stopped: 0 };
  const progress = { ...tally, event, stage: 1, stageCount: 2, total: 2, leftOut: [], added: [] };
  return { prefix, kind: 'progress', progress };
}

function ended(result: TargetResult): TargetEvent {
  return { prefix: result.prefix, kind: 'ended', result };
}

const results = [
  targetResult('same/', 'unchanged'),
  targetResult('a/', 'promoted', { written: 1, rollout: rolloutOutcome('a/') }),
  abortedResult('b/', 'web-1', 'HTTP 500'),
  targetResult('c/', 'applied', { written: 2, schemasChanged: true }),
  targetResult('d/', 'skipped', { reason: 'drift', message: '1 key has drifted' }),
  targetResult('e/', 'held', { reason: 'held', rollout: rolloutOutcome('e/', { state: 'held', reason: 'held' }) }),
  targetResult('f/', 'not-started', { reason: 'earlier-failed', message: 'an earlier rollout failed' }),
];

function printed(events: readonly TargetEvent[], output = 'table'): { out: string; err: string } {
  const terminal = testTerminal();
  const progress = new ApplyProgress({ terminal, output: output as OutputFormat });
  for (const event of events) progress.take(event);
  progress.end();
  return { out: terminal.printed(), err: terminal.errors() };
}

test('without a terminal, each progress line of apply starts with its target, and unchanged targets print no line', () => {
  const steps = [step('a/', 'stage'), step('a/', 'tally', 1), step('a/', 'gate', 1), step('a/', 'passed', 1)];
  expect(printed([{ prefix: 'a/', kind: 'started' }, ...steps, ...results.map(ended)]).out).toMatchInlineSnapshot(`
    "a/: stage 1 of 2: 1 of 2 instances
    a/: running the gate
    a/: stage 1 of 2 passed: 1 of 1 healthy
    a/: promoted: changed 1 key, after 2 instances ran the change
    b/: web-1 (north) failed after 2 s: HTTP 500
    b/: aborted: web-1 is back on the previous version, and 1 instance never received the change
    c/: applied: changed 2 keys and the schemas
    d/: skipped: 1 key has drifted
    e/: held: the change is on 2 instances. Finish with: skerry rollout promote e/
    "
  `);
});

test('the output names the instances that wait for a slot, return after an abort, or have yet to restart after a promotion', () => {
  const groups = [
    { reason: 'restarting', names: ['web-1'] },
    { reason: 'slot', names: ['web-2', 'web-3'] },
  ];
  const tally = { selected: 3, healthy: 0, pending: 3, waiting: 2, gone: 0, stopped: 0 };
  const progress = { ...tally, stage: 1, stageCount: 1, total: 3, leftOut: [], added: [], queue: groups };
  const promoted = rolloutOutcome('a/', { backlog: { count: 3, groups } });
  const aborted = rolloutOutcome('b/', { state: 'aborted', returned: ['web-1'], returning: ['web-2'] });
  const { out } = printed([
    { prefix: 'a/', kind: 'progress', progress: { ...progress, event: 'queue' } },
    ended(targetResult('a/', 'promoted', { rollout: promoted })),
    ended(targetResult('b/', 'failed', { rollout: aborted })),
  ]);
  expect(out.trimEnd().split('\n')).toEqual([
    'a/: restarting: web-1; waiting for a slot to restart: web-2, web-3',
    'a/: promoted: changed 1 key, after 2 instances ran the change',
    'a/: 3 instances do not run the stored version yet (restarting: web-1; waiting for a slot to restart: web-2, web-3). Check with: skerry rollout status a/',
    'b/: returning: web-2',
    'b/: aborted: the change reached 2 instances (1 healthy on stored values, 1 returning). Check with: skerry rollout status b/',
  ]);
});

test.each(['json', 'markdown'])('with the format %s, progress goes to standard error', (format) => {
  expect(printed([step('a/', 'gate')], format)).toEqual({ out: '', err: 'a/: running the gate\n' });
});

test('text from the cluster cannot start a line, or inject a command into a terminal or GitHub Actions', () => {
  const text = '\n::error::x\r\u001b[2J##[error]';
  const hostile = [abortedResult('a/', '::error::x', text), targetResult('::error::/', 'failed', { message: text })];
  const { out } = printed([{ prefix: 'a/', kind: 'resumed', id: text }, ...hostile.map(ended)]);
  expect(out.match(/^\S+/gm)).toEqual(['a/:', 'a/:', 'a/:', '\\u003a:error::/:']);
  expect(out + applySummaryText(hostile, 'table')).not.toMatch(/^\s*::|##\[|[^\P{Cc}\n]/mu);
});

/** A terminal that follows the cursor movements of the live lines. */
function liveView(size = { columns: 60, rows: 24 }) {
  const rows = [''];
  let [row, column] = [0, 0];
  const write = (text: string): void => {
    for (const [token, command] of text.replaceAll('\u001b', '␛').matchAll(/␛\[([AK])|./gsu)) {
      if (command === 'A') row--;
      else if (command === 'K') rows[row] = (rows[row] ?? '').slice(0, column);
      else if (token === '\r') column = 0;
      else if (token === '\n') [row, column] = [row + 1, 0];
      else {
        if (column === size.columns) [row, column] = [row + 1, 0];
        const line = rows[row] ?? '';
        rows[row] = line.slice(0, column) + token + line.slice(++column);
      }
    }
  };
  const terminal = { ...testTerminal(), errIsTty: true, errSize: size, err: write };
  const screen = (): string[] =>
    rows
      .join('\n')
      .trimEnd()
      .split('\n')
      .map((line) => line.trimEnd());
  return { progress: new ApplyProgress({ terminal, output: 'table' }), write, screen };
}

test('on a terminal, each running target has one live line below the permanent output, until the run ends', () => {
  const { progress, screen } = liveView();
  for (const event of [step('a/', 'stage'), step('b/', 'stage'), step('c/', 'stage'), step('a/', 'tally', 1)])
    progress.take(event);
  progress.take(ended(targetResult('b/', 'applied', { written: 1 })));
  expect(screen()).toEqual([
    'b/: applied: changed 1 key',
    'a/: stage 1 of 2: 1 of 1 healthy',
    'c/: stage 1 of 2: 0 of 1 healthy',
  ]);
  progress.end();
  expect(screen()).toEqual(['b/: applied: changed 1 key']);
});

test('live lines are cut to the width and the height of the terminal', () => {
  const { progress, screen } = liveView({ columns: 12, rows: 4 });
  for (const prefix of ['a/', '漢字漢字漢字/', 'c/', 'd/', 'e/']) progress.take(step(prefix, 'stage'));
  expect(screen()).toEqual(['a/: stage …', '漢字漢字漢…', 'and 3 more']);
});

test('the output of a gate command stays on the screen when the progress lines of other targets are redrawn', () => {
  const { progress, write, screen } = liveView();
  for (const event of [step('a/', 'stage'), step('b/', 'stage'), step('a/', 'gate', 1)]) progress.take(event);
  write('querying\n');
  progress.take(step('b/', 'tally', 1));
  write('no newline');
  progress.take(step('a/', 'passed', 1));
  expect(screen()).toEqual([
    'a/: running the gate',
    'querying',
    'no newline',
    'a/: stage 1 of 2 passed: 1 of 1 healthy',
    'a/: stage 1 of 2: 1 of 1 healthy',
    'b/: stage 1 of 2: 1 of 1 healthy',
  ]);
});

test('the summary says what happened to each target, and what to do next', () => {
  expect(applySummaryText(results, 'table')).toMatchInlineSnapshot(`
    "aborted rollouts
    b/
      web-1 (north) failed after 2 s: HTTP 500
      aborted: web-1 is back on the previous version, and 1 instance never received the change

    held rollouts
    To finish them, run:
    skerry rollout promote e/

    TARGET  RESULT       DETAILS
    b/      failed       aborted in stage 1 of 2; web-1 (north) failed after 2 s: HTTP 500
    d/      skipped      1 key has drifted
    e/      held         2 instances ran the change
    a/      promoted     changed 1 key; 2 instances ran the change
    c/      applied      changed 2 keys and the schemas
    f/      not started  an earlier rollout failed

    Result for 7 targets: 1 failed, 1 skipped, 1 held, 1 promoted, 1 applied, 1 not started, 1 unchanged
    Resolve the causes, and run skerry apply again to continue.
    "
  `);
});

test('many targets with the same result share rows that name them all', () => {
  const waiting = times(200, (i) => targetResult(`t${i}/`, 'not-started', { reason: 'interrupted' }));
  const text = applySummaryText(waiting, 'markdown');
  expect(text).toMatch(
    /^Result for 200 targets: 200 not started\n\nThe run was interrupted\. Run `skerry apply` again to continue/,
  );
  expect(text.match(/^\| 8 targets /gm)).toHaveLength(25);
  expect(text.match(/t\d+\//g)).toEqual(waiting.map(({ prefix }) => prefix));
});
