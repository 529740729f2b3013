/* The identity rules and issuer settings that would admit strangers or publish a secret. A node refuses to store them by default. */
import { isLoopbackHost, placeholderProblem } from '@skerry/base';
import type { ClaimCondition, IssuerRecord } from './records.ts';

const gitHubUrl = 'https://token.actions.githubusercontent.com';
const gitLabUrl = 'https://gitlab.com';
const googleUrl = 'https://accounts.google.com';

/** The claims that have the same value in the tokens of all of an issuer's users. */
const commonClaims = ['iss', 'aud', 'typ', 'ver', 'token_use', 'email_verified'];
/** The claims that name the owner of a job. Anybody can give a job of their own the same value of any other claim. */
const gitHubOwners = ['repo', 'repository', 'repository_id', 'repository_owner', 'repository_owner_id', 'workflow_ref'];
const otherGitHubOwners = ['enterprise', 'enterprise_id', 'actor', 'actor_id', 'job_workflow_ref'];
const gitLabProjects = ['project_id', 'project_path', 'namespace_id', 'namespace_path'];
const otherGitLabOwners = [
  'user_id',
  'user_login',
  'user_email',
  'job_project_id',
  'job_project_path',
  'ci_config_ref_uri',
];
/** The events with which a person without write access starts a job of GitHub that runs on the main branch. */
const strangerEvents = [
  'pull_request_target',
  'issue_comment',
  'workflow_run',
  'issues',
  'discussion',
  'discussion_comment',
  'fork',
  'watch',
];

/** Returns the ways in which a binding with these conditions admits tokens that its author hardly expects. */
export function bindingRisks(conditions: readonly ClaimCondition[], issuerUrl: string): string[] {
  if (conditions.every(({ name }) => commonClaims.includes(name)))
    return [
      'the binding matches every token of its issuer, and anybody can get one from a public issuer; also bind a claim such as sub or groups',
    ];
  const claims = withSubjectParts(conditions);
  const binds = (...names: readonly string[]): boolean => claims.some(({ name }) => names.includes(name));
  const risks: string[] = [];
  if (issuerUrl === gitHubUrl && !binds(...gitHubOwners, ...otherGitHubOwners))
    risks.push('the binding matches the jobs of every repository on GitHub; bind repository_id too');
  if (issuerUrl === gitLabUrl && !binds(...gitLabProjects, ...otherGitLabOwners))
    risks.push('the binding matches the jobs of every project on GitLab; bind project_id too');
  if ((issuerUrl.startsWith(gitHubUrl) || binds(...gitHubOwners)) && !binds('environment')) {
    const event = claims.find(({ name }) => name === 'event_name')?.value ?? 'pull_request_target';
    if (strangerEvents.includes(event))
      risks.push(
        `the binding matches ${event} jobs, which a stranger can trigger and which have the main branch's ref; bind event_name to an event such as push, or bind a protected environment`,
      );
  }
  if (binds(...gitLabProjects) && binds('ref')) {
    if (!binds('ref_type', 'ref_path'))
      risks.push('the claim ref also matches a tag with that name; bind ref_type=branch too');
    if (!binds('pipeline_source', 'environment'))
      risks.push('the claim ref also matches a merge request from a branch with that name; bind pipeline_source too');
  }
  return risks;
}

/** The subject of a job consists of other claims, as in `repo:shop/config:environment:prod`. That of a Kubernetes pod only looks alike. */
function withSubjectParts(conditions: readonly ClaimCondition[]): ClaimCondition[] {
  const subjects = conditions.filter(
    ({ name, value }) => name === 'sub' && !value.startsWith('system:serviceaccount:'),
  );
  const parts = subjects.flatMap(({ value }) => [...value.matchAll(/(?:^|:)(\w+):([^:]+)/g)]);
  return [...conditions, ...parts.map(([, name = '', value = '']) => ({ name, value }))];
}

/** Nodes serve the client secret without authentication. That of Google is public by design, and a provider on loopback serves only tests. */
export function clientSecretRisks({ url, clientSecret }: IssuerRecord): string[] {
  if (clientSecret === undefined) return [];
  const problem = placeholderProblem(clientSecret);
  if (problem !== null) return [`the client secret ${problem}`];
  return url === googleUrl || isLoopbackHost(new URL(url).hostname.replaceAll(/[[\]]/g, ''))
    ? []
    : ['anybody who can reach a node could read the client secret; register a public client, which needs none'];
}
