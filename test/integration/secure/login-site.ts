import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished } from 'vitest';
import { startCli } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { skerry as inProcess } from '../../support/harness/in-process.ts';
import type { Program, ProgramResult } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { launch } from '../../support/chromium.ts';
import { freeBasePort } from '../../support/ports.ts';
import { openPage } from '../console/browser.ts';
import { signInAs, startProvider, type OidcProvider } from './oidc-provider.ts';

const bootstrapToken = 'a-token-that-is-long-enough-for-everybody';

// The hooks of `useLoginSite` assign these variables.
export let dev: DevProcess;
export let browser: Browser;
export let provider: OidcProvider;
export let endpoint: string;
export let consoleUrl: string;
let home: string;
let homeCount = 0;

export const admin = (line: string, input = ''): ReturnType<typeof inProcess> =>
  inProcess(endpoint, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: bootstrapToken }, input });
/** As the user of `home`, who has no token. */
export const user = (line: string): ReturnType<typeof inProcess> =>
  inProcess(endpoint, line.split(' '), { env: { HOME: home } });
export const start = (line: string): Program =>
  startCli(line.split(' '), {
    cwd: dev.folder,
    env: { HOME: home, SKERRY_ENDPOINTS: endpoint, BROWSER: 'true' },
  });

export const loginDirectory = (): string => join(home, '.config', 'skerry', 'logins');
export const loginPath = (): string => join(loginDirectory(), readdirSync(loginDirectory())[0] ?? '');
export const storedLogin = (): Record<string, string> =>
  JSON.parse(readFileSync(loginPath(), 'utf8')) as Record<string, string>;
export const changeLogin = (changes: object): void =>
  writeFileSync(loginPath(), JSON.stringify({ ...storedLogin(), ...changes }));

export async function open(url: string): Promise<Page> {
  const { page } = await openPage(browser, url);
  onTestFinished(() => page.close());
  return page;
}

export async function login(name: string): Promise<ProgramResult & { readonly shown: string }> {
  const program = start('login');
  const url = await program.until('the address', () => /^http\S+(?=\n)/m.exec(program.stderr)?.[0]);
  const callback = new URL(url).searchParams.get('redirect_uri');
  expect((await fetch(`${callback}?code=forged&state=wrong`)).status).toBe(404);
  const page = await open(url);
  await signInAs(page, name);
  return { shown: await page.getByText(/signed in to Skerry/).innerText(), ...(await program.ended) };
}

/** Gives the suite a browser and a node that trusts the provider as the issuer `corp`, and each test a new home directory. */
export function useLoginSite(): void {
  beforeAll(async () => {
    const env = { SKERRY_BOOTSTRAP_TOKEN: bootstrapToken };
    dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1'], env);
    [browser] = await Promise.all([launch(), dev.ready()]);
    [endpoint, consoleUrl] = [dev.nodes()[0]?.client ?? '', `${dev.nodes()[0]?.admin}/`];
    provider = await startProvider(consoleUrl);
    await admin('access role set shop --allow read,write,watch:shop/');
    const issuer = `access issuer set corp --url ${provider.url} --audience skerry --client-id skerry --name-claim email`;
    await until('the finalization', async () => !(await admin(issuer)).err.includes('UPGRADE_FIRST'));
    await admin('access binding set shop --issuer corp --claim groups=shop --role shop');
  });
  beforeEach(() => {
    home = join(dev.folder, `home-${homeCount++}`);
    provider.tokenSeconds = 600;
    provider.state = 'up';
    provider.grants.length = 0;
  });
  afterAll(async () => {
    provider?.stop();
    await browser?.close();
    await dev?.stop();
  });
}
