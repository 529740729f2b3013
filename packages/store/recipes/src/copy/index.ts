/* The parts of a local copy that `mirror` shares with `@skerry/config`. They are not published. */
export { KeyCopy, lostValue, noKnowledge, type CopyBatch, type Entry, type Knowledge } from './key-copy.ts';
export { isRounded, isSameRaw, rawOfEvent, rawOfView, textOf, type Raw } from './raw.ts';
export { lossCauses, lossMessage, namedKeys, ReplacementTimer } from './losses.ts';
export { passed } from './passed.ts';
export { requireRights } from './rights.ts';
