import type { Run } from '../generator.ts';
import type { MeasuredSystem, Measurement } from './measured-system.ts';

const windowMs = 1_500;
/** A figure stands still when so many windows in a row were not better than the best before them by this share. */
const stillWindows = 3;
const gainShare = 0.05;
const windowsMax = 20;

export interface WarmUp {
  /** The first window. */
  readonly cold: Measurement;
  readonly seconds: number;
}

/** Of calls a second, window by window. */
export function standsStill(rates: readonly number[]): boolean {
  if (rates.length <= stillWindows) return false;
  return Math.max(...rates.slice(-stillWindows)) <= Math.max(...rates.slice(0, -stillWindows)) * (1 + gainShare);
}

/** Puts the load on the system until it gets no faster, for 30 s at most. Null: the system has no such call. */
export async function warmUp(system: MeasuredSystem, run: Extract<Run, { kind: 'closed' }>): Promise<WarmUp | null> {
  const windows: Measurement[] = [];
  await system.quiet();
  while (windows.length < windowsMax && !standsStill(windows.map(({ perSecond }) => perSecond))) {
    const window = await system.measureNow({ ...run, seed: 100 + windows.length, warmUpMs: 0, measureMs: windowMs });
    if (window?.[0] === undefined) return null;
    windows.push(window[0]);
  }
  return { cold: windows[0] as Measurement, seconds: (windows.length * windowMs) / 1_000 };
}
