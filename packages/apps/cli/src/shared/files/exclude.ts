import { Option } from 'commander';

export function excludeOption(): Option {
  return new Option(
    '--exclude <pattern>',
    'exclude files and directories that match this .gitignore-style pattern; repeatable',
  ).argParser((pattern, before: readonly string[] | undefined) => [...(before ?? []), pattern]);
}
