import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { binOf, whyNoBuilds } from '../../support/harness/builds.ts';
import { outputIn } from '../../support/harness/in-process.ts';
import { runCli } from './folders.ts';
import { startRegion } from './regions.ts';
import { upgrade } from './rolling-upgrade.ts';

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds('0.7') !== null)('the CLI of 0.7 (skipped without the git history)', () => {
  test('reports no wrong state of a history that was trimmed by prefix', { timeout: 180_000 }, async () => {
    const region = await startRegion({ nodes: 1, settings: { partitions: 1, limits: { historyBytesMax: 65_536 } } });
    await upgrade(region, 'finalize');
    const [bin, db] = [await binOf('0.7'), await region.client()];
    await db.set('app/config/mode', 'good');
    await db.expire('app/config/mode', 3_600_000);
    await db.set('app/session/old', 'ended');
    const revision = String((await db.historyStatus()).partitions[0]?.revision);
    await db.delete('app/session/old');
    await db.set('app/config/mode', 'bad');
    for (let i = 0; i < 300; i++) {
      const key = `app/session/${createHash('sha256').update(`${i}`).digest('hex').slice(0, 16)}`;
      await db.set(key, 'x'.repeat(200));
      await db.delete(key);
    }
    const old = (line: string): Promise<string> => runCli(bin, region, line.split(' ')).catch(String);

    expect(await old('kv get app/config/mode --revision 2')).toBe('good\n');
    for (const line of [
      `kv get app/session/old --revision ${revision}`,
      `kv diff app/ --prefix --revision ${revision}`,
      `kv rollback app/ --prefix --to ${revision} --yes`,
    ])
      expect(await old(line)).toContain('is older than the history');
    // It judges by the point from which all keys are complete, so it warns of a gap that this prefix does not have.
    expect(await old('changes app/config/')).toMatch(/Gap.*app\/config\/mode/s);
    expect(await outputIn(region, ['changes', 'app/config/'])).not.toContain('Gap');
    expect(await outputIn(region, ['changes', 'app/'])).toContain('Gap');
    const statusOf = async (...prefix: string[]): Promise<unknown> =>
      JSON.parse(await outputIn(region, ['history', 'status', ...prefix, '-o', 'json']));
    expect(await statusOf('app/config/')).toMatchObject({ partitions: [{ oldestMs: 0 }] });
    expect(JSON.parse(await old('history status -o json'))).toEqual(await statusOf('app/session/'));

    await old(`kv rollback app/config/ --prefix --to ${revision} --yes`);
    expect((await db.get('app/config/mode')).value).toBe('good');
  });
});
