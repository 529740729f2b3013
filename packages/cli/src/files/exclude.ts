import { Option } from 'commander';

export function excludeOption(): Option {
  return new Option(
    '--exclude <pattern>',
    'exclude files and directories that match this .gitignore-style pattern; repeatable',
  ).argParser((pattern, before: readonly string[] | undefined) => [...(before ?? []), pattern]);
}

export async function excluding(patterns: readonly string[]): Promise<(path: string) => boolean> {
  if (patterns.length === 0) return () => false;
  const { default: ignore } = await import('ignore');
  const rules = ignore({ allowRelativePaths: true }).add([...patterns]);
  return (path) => rules.ignores(path);
}
