import { spreadOf } from '../../../bench/lib/statistics.ts';
import { hasNatsServer } from '../../../support/harness/nats-broker.ts';
import { DistantRegions } from '../../lib/distant-regions.ts';
import { inParallel } from '../../lib/in-parallel.ts';
import { fastLine, PacketLine } from '../../lib/packet-line.ts';
import { joined, show, tooSlow, type Figure, type Report, type Scenario } from '../../lib/scenario.ts';
import { planRun, rowsOf, type Row, type Run } from './rows.ts';

/** How often the runs that were discarded are repeated, plus one. */
const roundsMax = 3;

interface Result extends Report {
  readonly row: Row;
  /** The control lost a connection during the run, so the machine was too busy for a measurement. */
  readonly isDiscarded: boolean;
}

type Say = (line: string) => void;

/** Fault F4: regions replicate over real TCP on lossy, slow, stalling and intermittent lines (I29). */
export const wideAreaLines: Scenario = {
  name: 'wide-area-lines',
  summary: 'two regions over lossy, slow, stalling and intermittent lines, compared with plain TCP on equal lines',
  trials: 3,
  run: async ({ trials, link = 'direct', only = '', say }) => {
    const skipped = link === 'nats' && !hasNatsServer ? 'there is no nats-server' : PacketLine.whyUnavailable();
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const rows = rowsOf(link).filter(({ name }) => only.split(',').some((text) => name.includes(text)));
    if (rows.length === 0) return { figures: [], violations: [`no line has "${only}" in its name`] };
    const kept: Result[] = [];
    let missing = rows.flatMap((row) => Array.from({ length: trials }, () => row));
    for (let round = 0; round < roundsMax && missing.length > 0; round++) {
      const results = await runConcurrently(missing, say);
      kept.push(...results.filter(({ isDiscarded }) => !isDiscarded));
      missing = results.filter(({ isDiscarded }) => isDiscarded).map(({ row }) => row);
    }
    const unmeasured = missing.map(({ name }) => `${name}: the control lost a connection in ${roundsMax} rounds`);
    const reports = rows.map((row) =>
      summarize(
        row,
        kept.filter((result) => result.row === row),
        say,
      ),
    );
    return joined([...reports, { figures: [], violations: unmeasured }]);
  },
};

/** The runs mostly wait, so they share the machine with each other, and with a control on a fast line. */
async function runConcurrently(rows: readonly Row[], say: Say): Promise<Result[]> {
  const control = await DistantRegions.plan({ quality: fastLine, topology: 'direct' });
  const runs: Run[] = [];
  let results: Result[] = [];
  try {
    for (const row of rows) runs.push(await planRun(row));
    const all = [control, ...runs.flatMap(({ regions }) => regions)];
    await inParallel({ count: all.length, open: 2 }, (index) => (all[index] as DistantRegions).start());
    await Promise.all([control.joined(), ...runs.map((run) => run.prepare())]);
    say(`${runs.length} runs have started`);
    const lostBefore = await control.connectionsLost();
    const measured = await Promise.all(
      runs.map(async (run, index) => {
        const [row, figures] = [rows[index] as Row, await run.measure()];
        const isDiscarded = (await control.connectionsLost()) > lostBefore;
        const text = figures.map(({ name, value }) => `${name} ${show(value)}`).join(', ');
        say(`${row.name}${isDiscarded ? ' (discarded)' : ''}: ${text}`);
        return { run, row, figures, isDiscarded };
      }),
    );
    const verified: Result[] = [];
    for (const { run, ...result } of measured) {
      const isComplete = result.figures.every(({ value, max }) => max === undefined || value < Infinity);
      const violations = isComplete ? await run.verify() : [];
      // A busy machine does not excuse wrong data.
      verified.push({ ...result, violations, isDiscarded: result.isDiscarded && violations.length === 0 });
    }
    return (results = verified);
  } finally {
    await control.stop({ keepsLogs: false });
    for (const [index, { regions, plainLine }] of runs.entries()) {
      const result = results[index];
      const keepsLogs = result === undefined || result.violations.length + tooSlow(result).length > 0;
      for (const each of regions) await each.stop({ keepsLogs });
      if (keepsLogs) say(`${rows[index]?.name}: logs: ${regions.map(({ cluster }) => cluster.folder).join(' ')}`);
      plainLine.close();
    }
  }
}

/** Reports the median of each figure. The limits are counts rather than speeds, so the test tiers enforce them too. */
function summarize({ name: row, isRequired }: Row, results: readonly Result[], say: Say): Report {
  const medians = (results[0]?.figures ?? []).map((figure, index): Figure => {
    const values = results.map(({ figures }) => figures[index]?.value ?? Number.NaN);
    return { ...figure, name: `${row}: ${figure.name}`, value: spreadOf(values).median };
  });
  const exceeded = tooSlow({ figures: medians, violations: [] });
  if (!isRequired) for (const text of exceeded) say(`missed an aim: ${text}`);
  const wrong = results.flatMap(({ violations }) => violations.map((text) => `${row}: ${text}`));
  return {
    figures: medians.map(({ name, value, unit }) => ({ name, value, unit })),
    violations: isRequired ? [...exceeded, ...wrong] : wrong,
  };
}
