import { posix } from 'node:path';
import type { MarkdownPage } from './markdown.ts';
import { isUserPage } from './pages.ts';
import { lineAt, type Passage } from './passages.ts';
import type { Finding } from './source.ts';

/** Everything that a link can point to. Paths are compared exactly, as on GitHub, whatever the local file system does. */
export interface LinkTargets {
  /** Files and directories. */
  readonly paths: ReadonlySet<string>;
  /** The anchors of each Markdown page. */
  readonly anchors: ReadonlyMap<string, ReadonlySet<string>>;
}

export function linkTargetsOf(files: readonly string[], pages: readonly MarkdownPage[]): LinkTargets {
  const paths = new Set(['.']);
  for (const file of files) for (let path = file; !paths.has(path); path = posix.dirname(path)) paths.add(path);
  return { paths, anchors: new Map(pages.map(({ path, anchors }) => [path, anchors])) };
}

/** Relative links and images whose file or anchor does not exist. */
export function linkFindings({ path, links }: MarkdownPage, targets: LinkTargets): Finding[] {
  return links.flatMap(({ line, text }) => {
    if (/^(?:[a-z][a-z\d+.-]*:|\/\/)/i.test(text)) return [];
    const [file = '', anchor] = text
      .replace(/\?[^#]*/, '')
      .split('#')
      .map(decodeURIComponent);
    const base = file.startsWith('/') ? '.' : posix.dirname(path);
    const target = file === '' ? path : posix.join(base, file).replace(/\/$/, '');
    const problem = targetProblem(target, anchor, targets);
    return problem === null ? [] : [{ path, line, message: `broken link ${text}: ${problem}` }];
  });
}

/** References of the form `docs/page.md#anchor` in messages, whose page or anchor does not exist. */
export function referenceFindings(path: string, passages: readonly Passage[], targets: LinkTargets): Finding[] {
  return passages.flatMap((passage) =>
    [...passage.text.matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)].flatMap((match) => {
      const problem = targetProblem(match[1] ?? '', match[2], targets);
      if (problem === null) return [];
      return [{ path, line: lineAt(passage, match.index), message: `broken reference ${match[0]}: ${problem}` }];
    }),
  );
}

/** A directory or file that is certainly in this repository. Build output is not checked. */
const repositoryPath = /^(?!.*\/(?:dist|generated)\b)(?:(?:packages|test|infra|examples)\/|[\w/-]+\/src\b)[\w./-]*$/;
/** In a page for users, such a file may be the reader's own. */
const sourceFile = /^(?!dist\/)\w[\w./-]*\.(?:tsx?|mjs|c)$/;

/** Code spans that name a source file or directory that does not exist. A span may leave out the start of the path. */
export function sourceNameFindings({ path, codeSpans }: MarkdownPage, targets: LinkTargets): Finding[] {
  const paths = [...targets.paths].map((each) => `/${each}`);
  return codeSpans
    .filter(({ text }) => repositoryPath.test(text) || (!isUserPage(path) && sourceFile.test(text)))
    .flatMap(({ line, text }) => {
      const end = `/${text.replace(/\/$/, '')}`;
      return paths.some((each) => each.endsWith(end)) ? [] : [{ path, line, message: `no path ends in ${text}` }];
    });
}

function targetProblem(path: string, anchor: string | undefined, { paths, anchors }: LinkTargets): string | null {
  if (!paths.has(path)) return `${path} does not exist`;
  if (anchor === undefined || anchor === '') return null;
  return anchors.get(path)?.has(anchor) === false ? `${path} has no heading with the anchor #${anchor}` : null;
}
