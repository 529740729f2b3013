import { expect, test } from 'vitest';
import { bindingRisks, clientSecretRisks } from './risks.ts';

const [gitHub, gitLab, own] = [
  'https://token.actions.githubusercontent.com',
  'https://gitlab.com',
  'https://ci.example.com',
];

test.each([
  ['repository_id=1 ref=refs/heads/main', own, ['pull_request_target']],
  ['repository=shop/config', gitHub, ['pull_request_target']],
  ['sub=repo:shop/config:ref:refs/heads/main', own, ['pull_request_target']],
  ['sub=repo:shop/config:pull_request', gitHub, ['pull_request_target']],
  ['sub=repository_owner_id:1', own, ['pull_request_target']],
  ['job_workflow_ref=shop/ci/.github/workflows/deploy.yml@refs/heads/main', gitHub, ['pull_request_target']],
  ['ref=refs/heads/main', `${gitHub}/shop`, ['pull_request_target']],
  ['repository_id=1 event_name=pull_request_target', gitHub, ['pull_request_target']],
  ['sub=repo:shop/config:event_name:issue_comment', gitHub, ['issue_comment']],
  ['ref=refs/heads/main event_name=push', gitHub, ['every repository']],
  ['environment=prod', gitHub, ['every repository']],
  ['repository_id=1 ref=refs/heads/main event_name=push', gitHub, []],
  ['repository_id=1 event_name=pull_request', gitHub, []],
  ['repository_id=1 environment=prod', gitHub, []],
  ['sub=repo:shop/config:environment:prod', gitHub, []],
  ['project_id=1 ref=main', own, ['a tag', 'merge request']],
  ['project_path=shop/config ref=main ref_type=branch', gitLab, ['merge request']],
  ['sub=project_path:shop/config:ref_type:branch:ref:main', gitLab, ['merge request']],
  ['ref=main ref_type=branch pipeline_source=push', gitLab, ['every project']],
  ['project_id=1 ref=main ref_type=branch pipeline_source=push', gitLab, []],
  ['aud=skerry', own, ['every token']],
  ['aud=skerry email_verified=true', own, ['every token']],
  ['groups=platform', own, []],
  ['sub=system:serviceaccount:repo:web', own, []],
])('the binding %s of the issuer %s has the risks %j', (line, url, topics) => {
  const claims = line.split(' ').map((text) => ({ name: text.split('=')[0] ?? '', value: text.split('=')[1] ?? '' }));
  expect(bindingRisks(claims, url)).toEqual(topics.map((topic) => expect.stringContaining(topic)));
});

test.each([
  [own, 'f3a9c1', ['could read the client secret']],
  ['https://accounts.google.com', 'f3a9c1', []],
  ['https://accounts.google.com', '${CLIENT_SECRET}', ['unexpanded variable']],
  ['http://[::1]:8080', 'f3a9c1', []],
  [own, undefined, []],
])('the issuer %s with the client secret %s has the risks %j', (url, clientSecret, topics) => {
  const risks = clientSecretRisks({ url, audience: 'skerry', clientSecret });
  expect(risks).toEqual(topics.map((topic) => expect.stringContaining(topic)));
});
