import { expect, test } from 'vitest';
import type { AccessRule } from './rights.ts';
import { bindingWarnings, bypassWarnings } from './warnings.ts';

test.each([
  ['repository_id=1 ref=refs/heads/main', ['pull_request_target']],
  ['repository=shop/config', ['pull_request_target']],
  ['sub=repo:shop/config:ref:refs/heads/main', ['pull_request_target']],
  ['repository_id=1 ref=refs/heads/main event_name=push', []],
  ['repository_id=1 environment=prod', []],
  ['sub=repo:shop/config:environment:prod', []],
  ['project_id=1 ref=main', ['a tag', 'merge request']],
  ['project_path=shop/config ref=main ref_type=branch', ['merge request']],
  ['sub=project_path:shop/config:ref_type:branch:ref:main', ['merge request']],
  ['project_id=1 ref=main ref_type=branch pipeline_source=push', []],
  ['groups=platform', []],
])('the binding %s causes warnings about %j', (line, topics) => {
  const claims = line.split(' ').map((text) => ({ name: text.split('=')[0] ?? '', value: text.split('=')[1] ?? '' }));
  expect(bindingWarnings({ issuer: 'ci', claims, roles: ['shop'] })).toEqual(
    topics.map((topic) => expect.stringContaining(topic)),
  );
});

test('a role is named before the finalization only for the rights that it gains', () => {
  const gainsOf = (...rules: AccessRule[]): string => bypassWarnings([{ name: 'r', rules }]).join();
  const bypass = { prefix: 'prod/shop/', allow: ['bypass'] } as const;
  expect(gainsOf({ prefix: 'prod/', allow: ['read', 'write'] })).toBe('');
  expect(gainsOf({ prefix: '', allow: ['write', 'operate'] })).toBe('');
  expect(gainsOf(bypass, { prefix: 'prod/', allow: ['write', 'schema'] })).toBe('');
  expect(gainsOf(bypass, { prefix: 'prod/', allow: ['write'] })).toMatch(/it can restore or delete the schemas of/);
  expect(gainsOf(bypass, { prefix: 'prod/shop/a', allow: ['write'] })).toMatch(/change the keys under "prod\/shop\/"/);
  expect(gainsOf({ prefix: '', allow: ['operate'] })).toMatch(/"operate".*change all keys/);
});
