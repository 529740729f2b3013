import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { writeSkerryScript } from '../../support/harness/cli.ts';
import { Program } from '../../support/harness/program.ts';
import { hasAge } from '../../support/encryption.ts';
import { freeBasePort } from '../../support/ports.ts';
import { repository } from '../packages/project.ts';
import { patternOf, stepsOf, withoutDelayNotices } from './tutorial-steps.ts';

/** Returns a directory in the state that `npm install` leaves, with the bundle of this checkout as the command. */
function installedDirectory(): string {
  const root = temporaryDirectory();
  const bin = join(root, 'node_modules', '.bin');
  mkdirSync(bin, { recursive: true });
  writeSkerryScript(bin);
  writeFileSync(join(root, '.gitconfig'), '[user]\nname = Alice\nemail = alice@example.com\n');
  writeFileSync(join(root, 'shell-state'), '');
  return root;
}

function startShell(root: string, script: string): Program {
  const shell = new Program(['bash', '-ec', script], { cwd: root, input: '' });
  onTestFinished(() => shell.kill());
  return shell;
}

/**
 * Runs a block as if it were typed into the same terminal as the previous one: it inherits that block's directory and
 * variables. The output goes to a file, because the processes that a block leaves running would keep a pipe open.
 */
async function enter(root: string, script: string): Promise<{ code: number | string; printed: string }> {
  const { code } = await startShell(
    root,
    `exec > printed 2>&1
    . ./shell-state
    trap '{ export -p; echo "cd \\"$PWD\\""; } > "$HOME/shell-state"' EXIT
${script}`,
  ).ended;
  return { code, printed: withoutDelayNotices(readFileSync(join(root, 'printed'), 'utf8')) };
}

const timeouts = 'cat ../web-[123]/app.json';

/** Checks what the page's text promises and its output does not show. Each check follows the block that `before` introduces. */
const promises = [
  {
    before: 'Each instance now has its configuration and its secret',
    script:
      'skerry kv get shop/password.age --bytes | cmp - shop/password.age; git grep -c swordfish HEAD || echo none',
    printed: 'none\n',
  },
  { before: 'The rollout stops at the first instance', script: timeouts, printed: '{ "timeoutMs": 3000 }\n'.repeat(3) },
  {
    before: 'does not overwrite your hotfix',
    script: 'skerry kv get shop/app.json',
    printed: '{ "timeoutMs": 8000 }\n',
  },
  { before: 'keeps its files', script: timeouts, printed: '{ "timeoutMs": 8000 }'.repeat(3) },
];

// The tutorial encrypts its secret with the real age.
test.skipIf(!hasAge)(
  'every step of the delivery tutorial prints what the page shows (skipped without age)',
  { timeout: 240_000 },
  async () => {
    const basePort = await freeBasePort();
    const page = readFileSync(join(repository, 'docs', 'deliver-tutorial.md'), 'utf8')
      // The services get the ports from base + 1 to base + 3, which no node uses.
      .replaceAll(/\b808(?=[$[])/g, String(basePort / 10))
      // The page's bake time only lets the reader watch the stages.
      .replace('bake: 5s', 'bake: 200ms');
    const [install, ...steps] = stepsOf(page);
    expect(steps.length).toBeGreaterThan(15);

    const root = installedDirectory();
    const flags = /^npx skerry dev (.*)$/m.exec(install?.script ?? '')?.[1];
    await startShell(root, `exec node_modules/.bin/skerry dev ${flags} --base-port ${basePort}`).prints('Ready');

    const checked = [];
    for (const { introduction, script, code, output } of steps) {
      const printed = output === undefined ? expect.any(String) : expect.stringMatching(patternOf(output));
      const run = async (): Promise<object> => ({ script, ...(await enter(root, script)) });
      if (introduction.includes('Repeat this command until'))
        await expect.poll(run, { timeout: 30_000, interval: 500 }).toEqual({ script, code, printed });
      else expect(await run()).toEqual({ script, code, printed });
      const promise = promises.find(({ before }) => introduction.includes(before));
      if (promise === undefined) continue;
      expect(await enter(root, promise.script)).toEqual({ code: 0, printed: promise.printed });
      checked.push(promise);
    }
    expect(checked).toEqual(promises);
  },
);
