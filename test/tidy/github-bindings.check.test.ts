import { expect, test } from 'vitest';
import type { BindingRecord } from '../../packages/apps/node/src/callers/jwt/records.ts';
import { bindingRisks } from '../../packages/apps/node/src/callers/jwt/risks.ts';
import { commandsOf } from './documents.ts';
import { readSource } from './source.ts';
import { BindingIndex } from '../../packages/apps/node/src/callers/jwt/issuers.ts';

/** The bindings that a page creates for the issuer `github`. */
function bindingsOf(page: string): BindingRecord[] {
  return commandsOf(readSource(page), ['skerry']).flatMap(({ words }) => {
    const valuesOf = (flag: string): string[] => words.filter((_, at) => words[at - 1] === flag);
    if (words[1] !== 'binding' || valuesOf('--issuer')[0] !== 'github') return [];
    const claims = valuesOf('--claim').map((text) => text.split('='));
    return {
      issuer: 'github',
      claims: claims.map(([name = '', value = '']) => ({ name, value })),
      roles: valuesOf('--role'),
    };
  });
}

test.each([
  ['docs/security.md', 'shop'],
  ['docs/git.md', 'config-apply'],
])('the GitHub bindings of %s admit a push to main, and no job that a stranger can trigger', (page, role) => {
  const bindings = bindingsOf(page);
  const rolesOf = (event: string, ref = 'refs/heads/main'): string[] =>
    new BindingIndex(bindings).rolesOf({ repository_id: '123456', event_name: event, ref });
  expect(rolesOf('push')).toEqual([role]);
  for (const event of ['pull_request_target', 'issue_comment', 'workflow_run']) expect(rolesOf(event)).toEqual([]);
  expect(rolesOf('push', 'refs/tags/main')).toEqual([]);
  expect(bindings.flatMap(({ claims }) => bindingRisks(claims, 'https://token.actions.githubusercontent.com'))).toEqual(
    [],
  );
});
