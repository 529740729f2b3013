export { getLastLog, type LastLogOptions } from './last-log.ts';
export { lock, type LockOptions } from './lock.ts';
export { election, type Election, type ElectionOptions } from './election.ts';
export { mirror, type Mirror, type MirrorDb, type MirrorOptions, type MirrorProblem } from './mirror.ts';
export type { Hold, HoldDb, HoldOptions, Leader, Scope } from './hold.ts';
export type { Waiting } from './waiting.ts';
export { update, type UpdateDb, type UpdateValueOptions } from './update.ts';
