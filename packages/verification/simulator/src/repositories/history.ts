import type { Commit, Repository, RepositoryPlanOptions, RolloutChoices, Target } from '@skerry/delivery';
import { filesOf, type Values } from '../fleet/values.ts';

/**
 * What a commit does.
 * - `good`, `bad`, `disliked`: changes the web servers' file. A bad value fails their health check, and an operator aborts a disliked one.
 * - `extra`: adds or deletes a second file of the web servers.
 * - `worker`, `unread`: changes the worker's file, or a file that no instance reads.
 * - `readme`: changes no file of a target.
 * - `revert`: restores the files from before the last change.
 */
export type CommitKind = 'good' | 'bad' | 'disliked' | 'extra' | 'worker' | 'unread' | 'readme' | 'revert';

export interface Revision {
  /** The position in the history, which is linear. */
  readonly number: number;
  readonly kind: CommitKind;
  /** The files of every target. */
  readonly files: Values;
}

/** A target of the manifest. The targets run in order, and belong to one service. */
export interface TargetShape {
  readonly prefix: string;
  readonly rollout: RolloutChoices;
}

/** The file that decides the health of a web server. */
export const appFile = 'web/app';

/** A git repository in memory. */
export class History {
  #head: Revision = {
    number: 1,
    kind: 'good',
    files: new Map([
      [appFile, 'good.1'],
      ['worker/job', 'worker.1'],
    ]),
  };
  #beforeLastChange: Values = this.#head.files;

  get head(): Revision {
    return this.#head;
  }

  commit(kind: CommitKind): Revision {
    const number = this.#head.number + 1;
    const files = new Map(kind === 'revert' ? this.#beforeLastChange : this.#head.files);
    const value = `${kind}.${number}`;
    if (kind === 'good' || kind === 'bad' || kind === 'disliked') files.set(appFile, value);
    else if (kind === 'worker') files.set('worker/job', value);
    else if (kind === 'unread') files.set('notes/text', value);
    else if (kind === 'extra' && !files.delete('web/extra')) files.set('web/extra', value);
    if (kind !== 'readme') this.#beforeLastChange = this.#head.files;
    return (this.#head = { number, kind, files });
  }
}

function hashOf(number: number): string {
  return String(number).padStart(40, '0');
}

export function checkoutOf({ number, kind }: Revision): NonNullable<RepositoryPlanOptions['checkout']> {
  const parents = number > 1 ? [hashOf(number - 1)] : [];
  const commit: Commit = { hash: hashOf(number), subject: kind, timeMs: number, parents, modified: false };
  return {
    commit,
    ignored: [],
    orderOf: ({ hash }) => Promise.resolve(hash === commit.hash ? 'same' : hash < commit.hash ? 'newer' : 'older'),
    descendsFrom: (hash) => Promise.resolve(hash < commit.hash),
  };
}

/** The result of `readRepository` for a checkout of the revision. */
export function repositoryOf({ files }: Revision, shapes: readonly TargetShape[]): Repository {
  const targets = shapes.map(({ prefix, rollout }, entry): Target => ({
    prefix,
    entry,
    rollout,
    variables: { service: 'shop' },
    files: filesOf(files),
    sources: new Map([...files.keys()].map((path) => [path, `shop/${path}`])),
    directories: ['shop/'],
    prune: true,
    schemas: [],
    problems: [],
    executables: [],
    isExcluded: () => false,
    isUnmanaged: () => false,
    isSecret: () => false,
    check: () => [],
  }));
  return {
    file: 'skerry.yaml',
    targets,
    unusedPatterns: [],
    hasTarget: (prefix) => shapes.some((shape) => shape.prefix === prefix),
    isAbandoned: () => false,
  };
}
