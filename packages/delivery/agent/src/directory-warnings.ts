import { dirname, join } from 'node:path';
import { statOrNull } from './disk.ts';
import type { LayoutName } from './file-set.ts';
import type { VersionedDirectory } from './versioned-directory.ts';

export interface DirectoryUse {
  /** The value of `--layout`. */
  readonly layout?: LayoutName | undefined;
  /** True if the agent reloads or restarts the application, which then need not watch its files. */
  readonly isNotified: boolean;
}

export interface DirectoryWarning {
  readonly kind: 'sticky' | 'layout';
  readonly message: string;
}

const stickyAndPublic = 0o1002;

/** Describes why the application may be unable to read the files, or to notice their changes. Call it before the first switch. */
export function directoryWarnings(
  { path, layout, current, record }: VersionedDirectory,
  use: DirectoryUse,
): DirectoryWarning[] {
  const warnings: DirectoryWarning[] = [];
  const parent = dirname(layout.linkPath);
  const { mode = 0, uid } = statOrNull(parent) ?? {};
  // The kernel lets anybody follow the links of the directory's owner, such as those of root in /tmp.
  const isOwnParent = layout.name === 'link' && uid === process.geteuid?.();
  if ((mode & stickyAndPublic) === stickyAndPublic && !isOwnParent) {
    const inside = layout.name === 'link' ? join(`${path}.d`, 'files') : join(path, 'files');
    const message =
      `warning: ${parent} is sticky, so with fs.protected_symlinks=1 another user can open the files only if ` +
      `the agent's user owns that directory. Use a subdirectory, such as --dir ${inside} --layout volume`;
    warnings.push({ kind: 'sticky', message });
  }
  const isNew = current === null && record === null;
  if (isNew && layout.name === 'link' && use.layout === undefined && !use.isNotified) {
    const message =
      `warning: ${path} does not exist, so it gets the layout link, whose switches file watchers miss. ` +
      'Add --reload, or start with --layout volume in a new directory. --layout link turns this warning off';
    warnings.push({ kind: 'layout', message });
  }
  return warnings;
}
