// Reads the versions of Node.js to test from the page that gives the reason for each, so that there is only one list.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './process.mjs';

/**
 * @typedef {object} NodejsBuild
 * @property {string} version An exact version, or a major version for its newest release.
 * @property {'conda-forge' | 'npm'} source
 * @typedef {{ supported: NodejsBuild[], refused: NodejsBuild[] }} NodejsMatrix
 */

export const nodejsPage = 'docs/internals/nodejs.md';

/** CI tests this version, whose `process.execve` drops the environment by default. */
export const nodejsOfCi = '22.17.1';

/**
 * The name under which the tests find a version on `PATH`.
 * @param {string} version
 * @returns {string}
 */
export function nodejsProgram(version) {
  return `node-v${version}`;
}

/**
 * @param {string} [markdown]
 * @returns {NodejsMatrix}
 */
export function nodejsMatrix(markdown = readFileSync(join(root, nodejsPage), 'utf8')) {
  return { supported: buildsOf(markdown, 'Supported versions'), refused: buildsOf(markdown, 'Refused versions') };
}

/**
 * @param {string} markdown
 * @param {string} heading
 * @returns {NodejsBuild[]}
 */
function buildsOf(markdown, heading) {
  const section = markdown.split(/^## /m).find((text) => text.startsWith(`${heading}\n`));
  const rows = section?.match(/^\|.*/gm)?.slice(2) ?? [];
  if (rows.length === 0) throw new Error(`${nodejsPage} needs a table under the heading "${heading}"`);
  const entries = rows.flatMap((row) => (row.split('|').at(-2) ?? '').trim().split(', '));
  return [...new Set(entries)].map((entry) => {
    const [, version, mark] = /^`(\d+(?:\.\d+\.\d+)?)`( \(npm\))?$/.exec(entry) ?? [];
    if (version === undefined)
      throw new Error(`${nodejsPage}: "${entry}" under "Tested on" must be a version such as \`22\` or \`22.3.0\``);
    return { version, source: mark === undefined ? 'conda-forge' : 'npm' };
  });
}
