import { nodeFs, nodePath } from '../node-modules.ts';
import type { Gap } from './gaps.ts';

/* An export such as that of `git archive` leaves out all submodules. Without git, only its `.gitmodules` shows that. */

const text =
  'is a submodule according to .gitmodules, but has no files, as after git archive; add its files, or use a checkout with submodules';

/** The submodules without files that the `.gitmodules` in this directory lists, including those of the other submodules. */
export function exportGaps(directory: string): Gap[] {
  return [...new Set(submodulePaths(directory))].flatMap((name) => {
    const path = nodePath().resolve(directory, name);
    if (!path.startsWith(nodePath().join(directory, nodePath().sep)) || path === directory) return [];
    try {
      // A link could lead back to this directory.
      if (!nodeFs().lstatSync(path).isDirectory()) return [];
      if (nodeFs().readdirSync(path).length > 0) return exportGaps(path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return [];
    }
    return { path, isDirectory: true, reason: 'submodule', text };
  });
}

function submodulePaths(directory: string): string[] {
  let settings: string;
  try {
    settings = nodeFs().readFileSync(nodePath().join(directory, '.gitmodules'), 'utf8');
  } catch {
    return [];
  }
  // Git quotes a path that contains the start of a comment.
  const lines = settings.matchAll(/^[ \t]*path[ \t]*=[ \t]*(?:"(.*)"|([^#;\r\n]*))/gim);
  return Array.from(lines, ([, quoted, plain = '']) => (quoted ?? plain.trim()).replaceAll(/\\(["\\])/g, '$1'));
}
