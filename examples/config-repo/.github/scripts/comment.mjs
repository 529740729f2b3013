// Usage: node comment.mjs FILE
// Posts the plan in FILE as a comment on the pull request, or updates the comment of an earlier run.
import { existsSync, readFileSync } from 'node:fs';

const { GITHUB_API_URL, GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_RUN_ID, GITHUB_TOKEN } = process.env;
const { PULL_REQUEST, PLAN_OUTCOME } = process.env;
const marker = '<!-- skerry plan -->';
const pageSize = 100;

async function request(method, path, body) {
  const response = await fetch(`${GITHUB_API_URL}/repos/${GITHUB_REPOSITORY}/issues/${path}`, {
    method,
    headers: { authorization: `Bearer ${GITHUB_TOKEN}`, 'content-type': 'application/json' },
    ...(body && { body: JSON.stringify(body) }),
  });
  if (!response.ok) throw new Error(`${method} ${path} failed with ${response.status}: ${await response.text()}`);
  return response.json();
}

/** Checks the author too, because anybody can write the marker. */
async function findComment() {
  for (let page = 1; ; page++) {
    const comments = await request('GET', `${PULL_REQUEST}/comments?per_page=${pageSize}&page=${page}`);
    const found = comments.find(({ user, body }) => user?.login === 'github-actions[bot]' && body.startsWith(marker));
    if (found !== undefined || comments.length < pageSize) return found;
  }
}

// The file is empty or missing if the job failed before it had a plan.
const file = process.argv[2];
const plan = existsSync(file) ? readFileSync(file, 'utf8') : '';
const log = `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}/actions/runs/${GITHUB_RUN_ID}`;
const failure = PLAN_OUTCOME === 'success' ? '' : `**The plan failed.** See [the log](${log}).\n\n`;
const body = `${marker}\n${failure}${plan}`;

const comment = await findComment();
if (comment === undefined) await request('POST', `${PULL_REQUEST}/comments`, { body });
else await request('PATCH', `comments/${comment.id}`, { body });
