import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  symlinkSync,
  unlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { removeTestDirectory } from '../../../../../test/support/directories.mjs';
import type { AgentHost } from './agent-host.ts';

/** Every edit writes only this character. */
export const editMark = '#';

function replace(path: string, create: (draft: string) => void): void {
  create(`${path}.new`);
  renameSync(`${path}.new`, path);
}

/** Edits in place, and keeps the size and the modification time. */
export function editQuietly(path: string): void {
  const { atimeMs, mtimeMs } = statSync(path);
  writeFileSync(path, editMark.repeat(readFileSync(path).length));
  utimesSync(path, atimeMs / 1_000, mtimeMs / 1_000);
}

/** The ways in which users and programs damage the directory of an agent that has the files `main`, `common` and `sub/extra`. */
export const damages = {
  'an edit': ({ dir }) => writeFileSync(join(dir, 'main'), editMark.repeat(3)),
  'an edit that keeps the size and the time': ({ dir }) => editQuietly(join(dir, 'common')),
  'a replaced file': ({ dir }) => replace(join(dir, 'main'), (draft) => writeFileSync(draft, editMark)),
  'a file replaced by a link': ({ linkPath }) => replace(join(linkPath, 'main'), (to) => symlinkSync('common', to)),
  'a file replaced by a directory': ({ dir }) => {
    unlinkSync(join(dir, 'main'));
    mkdirSync(join(dir, 'main'));
  },
  'a deleted file': ({ dir }) => unlinkSync(join(dir, 'sub/extra')),
  'a deleted top-level name': ({ dir }) => unlinkSync(join(dir, 'common')),
  'a deleted subdirectory': ({ linkPath }) => removeTestDirectory(join(linkPath, 'sub')),
  'a changed file mode': ({ dir }) => chmodSync(join(dir, 'common'), 0o666),
  'a changed directory mode': ({ dir }) => chmodSync(join(dir, 'sub'), 0o777),
  'a deleted link': ({ linkPath }) => unlinkSync(linkPath),
  'a redirected link': ({ linkPath }) => replace(linkPath, (draft) => symlinkSync('nowhere', draft)),
  'a link replaced by a directory': ({ linkPath }) => {
    unlinkSync(linkPath);
    mkdirSync(linkPath);
  },
  'a deleted version': ({ linkPath }) => removeTestDirectory(realpathSync(linkPath)),
  'a deleted lock': ({ statePath }) => unlinkSync(join(statePath, 'LOCK')),
  'a damaged record': ({ statePath }) => writeFileSync(join(statePath, 'stored.json.gz'), editMark),
  'a deleted state directory': ({ statePath }) => removeTestDirectory(statePath),
  'an emptied parent': ({ root }) => readdirSync(root).forEach((name) => removeTestDirectory(join(root, name))),
} satisfies Record<string, (host: AgentHost) => void>;

export type DamageName = keyof typeof damages;
export const damageNames = Object.keys(damages) as DamageName[];
