import { pause } from '../../support/harness/until.ts';
import type { Flags } from '../flags.ts';
import { MeasuredSystem } from '../lib/measured-system.ts';
import type { Results } from '../lib/results.ts';
import { textTable } from '../lib/table.ts';
import type { ModeContext } from '../modes.ts';
import { defaultLoad } from '../quick/part.ts';
import { ownMemoryMiB } from './memory.ts';

/** Go collects at least every two minutes, and then returns memory gradually. */
const restMs = 300_000;

/** The load of single writes also displaces the large transactions of the fill from the Raft logs. */
export async function measureManyKeys(flags: Flags, { systems, folder, say }: ModeContext): Promise<Results> {
  const { nodes, seconds } = flags;
  const load = { ...defaultLoad, keys: flags.keys[0] as number, workload: 'set', inFlight: 256 } as const;
  const largestMiB = ({ cluster }: MeasuredSystem): number =>
    Math.round(Math.max(...cluster.processIds().map(ownMemoryMiB)));
  const running: MeasuredSystem[] = [];
  try {
    const loaded: number[] = [];
    for (const system of systems) {
      say(`Starting ${system.id} with ${load.keys} keys…`);
      const measured = await MeasuredSystem.startFilled(system, { ...load, nodes, folder });
      running.push(measured);
      const result = await measured.measure({ ...load, kind: 'closed', warmUpMs: 0, measureMs: seconds * 1_000 });
      loaded.push(largestMiB(measured));
      say(`${system.id}: ${loaded.at(-1)} MiB after ${result?.completed} writes`);
    }
    await pause(restMs);
    const rows = running.map((measured, at) => [measured.system.id, `${loaded[at]}`, `${largestMiB(measured)}`]);
    const page = textTable(
      ['largest node, without mapped files', `MiB after ${seconds} s of writes`, 'MiB after a rest'],
      rows,
    );
    const title = `Memory with ${load.keys.toLocaleString('en')} keys`;
    return { name: 'many-keys', title, page, plots: {}, isTimed: false, data: { rows } };
  } finally {
    await Promise.all(running.map((measured) => measured.stop()));
  }
}
