import { constants, lstatSync, readdirSync, readlinkSync } from 'node:fs';

const directory = '/proc/self/fd';

interface Descriptor {
  readonly fd: number;
  readonly target: string;
  readonly isWritable: boolean;
}

/**
 * Lists the descriptors above standard error that this process has inherited. Call it before the process opens a file or
 * uses a standard stream. The list is empty on systems other than Linux.
 *
 * Node.js marks every descriptor as close-on-exec when it starts, so that flag does not identify its own. Those are
 * anonymous inodes, such as `eventfd`, and pipes of which it holds both ends.
 */
export function inheritedDescriptors(): number[] {
  const all = listDescriptors().filter(({ fd, target }) => fd > 2 && !target.startsWith('anon_inode:'));
  const pipes = all.filter(({ target }) => target.startsWith('pipe:'));
  const hasBothEnds = ({ target, isWritable }: Descriptor): boolean =>
    pipes.some((other) => other.target === target && other.isWritable !== isWritable);
  return all.filter((one) => !hasBothEnds(one)).map(({ fd }) => fd);
}

function listDescriptors(): Descriptor[] {
  try {
    return readdirSync(directory).flatMap((name) => {
      const path = `${directory}/${name}`;
      // The descriptor that read the directory is closed by now.
      const link = lstatSync(path, { throwIfNoEntry: false });
      if (link === undefined) return [];
      return { fd: Number(name), target: readlinkSync(path), isWritable: (link.mode & constants.S_IWUSR) !== 0 };
    });
  } catch {
    return [];
  }
}
