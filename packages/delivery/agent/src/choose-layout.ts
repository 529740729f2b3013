import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { CliError } from '@skerry/processes';
import { lstatOrNull, statOrNull, targetOrNull } from './disk.ts';
import type { LayoutName } from './file-set.ts';
import type { Layout } from './layout.ts';
import { LinkLayout } from './link-layout.ts';
import type { TreeContext } from './version-tree.ts';
import { VolumeLayout } from './volume-layout.ts';

/**
 * Returns the layout that `path` has or should get. Throws if the agent would have to change an existing layout, or
 * replace files that no agent created.
 */
export function chooseLayout(path: string, wanted: LayoutName | undefined, context: TreeContext): Layout {
  const layouts = { link: new LinkLayout(path, context), volume: new VolumeLayout(path, context) };
  if (lstatOrNull(path) === null) return layouts[wanted ?? 'link'];
  const refuse = (problem: string, remedy: string): never => {
    throw new CliError(`${path} ${problem}; nothing was changed. ${remedy}.`);
  };
  const found = layouts.link.linked() === null ? (layouts.volume.isInUse() ? layouts.volume : null) : layouts.link;
  if (found !== null) {
    if (found.name === (wanted ?? found.name)) return found;
    const paths = found.name === 'link' ? `${path} and ${found.statePath}` : path;
    const remedy = `Use --layout ${found.name}, or choose another --dir, or remove ${paths} while the application is stopped`;
    return refuse(`has the layout ${found.name}, not ${wanted}`, remedy);
  }
  const target = targetOrNull(path);
  if (statOrNull(path)?.isDirectory() !== true || (target !== null && wanted !== 'volume'))
    return refuse(`is ${target === null ? 'a file' : `a link to ${target}`} that no agent created`, 'Move it away');
  const inside = `use a path inside it, such as ${join(path, 'current')}`;
  if (wanted === 'link')
    return refuse('is a directory, but --layout link makes --dir a symbolic link', `Use --layout volume, or ${inside}`);
  // The root of an ext4 file system contains `lost+found` even when it is otherwise empty.
  const names = readdirSync(path).filter((name) => name !== 'lost+found');
  if (names.includes('..data')) return refuse('is a volume that another program manages', 'Choose another --dir');
  if (names.length === 0 || wanted === 'volume') return layouts.volume;
  return refuse('is a directory, and not empty', `Add --layout volume to put the files into it, or ${inside}`);
}
