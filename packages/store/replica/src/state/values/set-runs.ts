import { isSetWrite, type Operation } from '@skerry/crdt';
import type { Effect } from '../regions/region-entry.ts';

/** A write, and the writes of the same set directly before it, which are applied with it in one merge. */
export interface Run extends Effect {
  readonly earlier?: readonly Operation[];
}

/** Groups consecutive writes of one set, of which a restore has one for each element. `mayJoin` selects those writes. */
export function* runsOf(
  effects: readonly Effect[],
  mayJoin: (op: Operation) => boolean,
): Generator<Run, void, undefined> {
  const joins = (at: number, key: string): boolean => {
    const effect = effects[at];
    return effect?.key === key && isSetWrite(effect.op) && mayJoin(effect.op);
  };
  for (let at = 0; at < effects.length; at++) {
    const from = at;
    const { key } = effects[at] as Effect;
    if (joins(at, key)) while (joins(at + 1, key)) at++;
    const last = effects[at] as Effect;
    yield at === from ? last : { ...last, earlier: effects.slice(from, at).map(({ op }) => op) };
  }
}
