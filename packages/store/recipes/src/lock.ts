import { checkOptions } from '@skerry/base';
import { checkScope, holdOptionNames, type Hold, type HoldDb, type HoldOptions, type Scope } from './hold.ts';
import { take } from './global.ts';

/** Options for {@link lock}. */
export interface LockOptions extends HoldOptions {
  /** If false, `lock()` returns null immediately when another client holds the lock. The default is true. */
  readonly wait?: boolean | undefined;
  /** Which clients the lock excludes. The default is the `scope` of `connect()`, or else `'global'`. */
  readonly scope?: Scope | undefined;
  /** A name for this holder, such as its host name. Waiting clients receive it in `onWait`. */
  readonly holder?: string | undefined;
}

/**
 * Tries to acquire the lock `name`, and returns null if another client holds it. Otherwise it behaves like the waiting
 * form of `lock()`. Use {@link Hold.token} for fencing.
 */
export async function lock(
  db: HoldDb,
  name: string,
  options: LockOptions & { readonly wait: false },
): Promise<Hold | null>;
/**
 * Acquires the lock `name`, waiting until it is free. The client renews the lock while it holds it, so the lock of
 * a crashed holder is released after `ttlMs`. The lock's key is `skerry/lock/NAME`.
 *
 * The lock has one holder in the whole cluster, unless its scope is `'region'`. A paused process can outlive its
 * lock, so protect the resource with the fencing token, {@link Hold.token}.
 */
export async function lock(
  db: HoldDb,
  name: string,
  options?: LockOptions & { readonly wait?: true | undefined },
): Promise<Hold>;
/** Acquires the lock `name`, and returns null only if `wait` is false. */
export async function lock(db: HoldDb, name: string, options: LockOptions): Promise<Hold | null>;
export async function lock(db: HoldDb, name: string, given: LockOptions = {}): Promise<Hold | null> {
  const scope = checkScope(given);
  checkOptions('lock()', given, [...holdOptionNames, 'wait', 'scope', 'holder']);
  const { wait = true, scope: _, holder, ...options } = given;
  const key = `skerry/lock/${name}`;

  const valueOf = (id: string): string => (holder === undefined ? id : `${id} ${holder}`);
  return take(db, { key, scope, valueOf, holderIn, wait }, options);
}

function holderIn(value: string): string | null {
  return value.includes(' ') ? value.slice(value.indexOf(' ') + 1) : null;
}
