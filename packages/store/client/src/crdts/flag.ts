import { viewOf, Handle } from './typed.ts';
import type { Blocking, Done, Read, WithBlocking, Written } from '../responses.ts';
import type { Followed, FollowOptions, ReadOptions, Response, UpdateOptions } from '../types.ts';
import { responseOf, type KeyResult } from '../values.ts';

/** A boolean flag in which an enable wins over a concurrent disable. */
export class Flag extends Handle<'flag'> {
  /** Reads the flag. `value` is null if the key does not exist. */
  get<B extends Blocking = undefined>(options?: WithBlocking<ReadOptions, B>): Promise<Read<boolean, B>>;
  async get(options: ReadOptions = {}): Promise<Response<boolean>> {
    return enabledOf(await this.read(options));
  }

  /** Enables the flag. */
  enable<B extends Blocking = undefined>(
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<boolean | null>, B>>;
  async enable(options: UpdateOptions = {}): Promise<Response<boolean>> {
    return enabledOf(await this.update({ type: 'flag', action: 'enable' }, options));
  }

  /** Disables the flag. A concurrent enable wins over this call. */
  disable<B extends Blocking = undefined>(
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<boolean | null>, B>>;
  async disable(options: UpdateOptions = {}): Promise<Response<boolean>> {
    return enabledOf(await this.update({ type: 'flag', action: 'disable' }, options));
  }

  /** Yields the current state, and the new state after each change. */
  watch(options: FollowOptions = {}): AsyncGenerator<Followed<boolean>, void, undefined> {
    return this.follow(options, ({ enabled }) => enabled);
  }
}

function enabledOf(answer: KeyResult): Response<boolean> {
  return responseOf(answer, viewOf(answer, 'flag')?.enabled ?? null);
}
