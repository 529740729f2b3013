import { expect, test } from 'vitest';
import { createLog } from './log.ts';

test('the fields of a message never replace the node, level or time of its log line', () => {
  const lines: string[] = [];
  const log = createLog({ node: 'a1', logLevel: 'info' }, { write: (line) => void lines.push(line) });
  log.child({ audit: true }).warn({ node: 'a2', level: 3, time: 4, err: new Error('failed') }, 'text');
  expect(lines.map((line): unknown => JSON.parse(line))).toEqual([
    {
      level: 'warn',
      time: expect.stringMatching(/Z$/),
      node: 'a1',
      audit: true,
      targetNode: 'a2',
      targetLevel: 3,
      targetTime: 4,
      err: expect.objectContaining({ message: 'failed' }),
      msg: 'text',
    },
  ]);
});
