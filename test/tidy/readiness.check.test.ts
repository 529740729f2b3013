import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const docs = new URL('../../docs/', import.meta.url);

test('every documented step that moves to the next node of a restart or upgrade waits for /readyz?mode=rolling', () => {
  const steps = readdirSync(docs)
    .filter((name) => name.endsWith('.md'))
    .flatMap((name) => readFileSync(new URL(name, docs), 'utf8').split('\n'))
    .filter(
      (line) =>
        line.includes('/readyz') && /before (you stop )?the next|readiness probe|start 0\.\d on the dir/.test(line),
    );
  expect(steps.length).toBeGreaterThanOrEqual(4);
  expect(steps.filter((line) => !line.includes('/readyz?mode=rolling'))).toEqual([]);
});
