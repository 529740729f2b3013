import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { expect } from 'vitest';

/** The directory for screenshots of the visited views. If null, none are taken. */
const pictures = process.env['SKERRY_SCREENSHOTS'] ?? null;
const wideWidth = 1_280;
const height = 800;

/** A page that keeps what went wrong in it: exceptions and what its policy refused. */
export async function openPage(
  browser: Browser,
  url: string,
): Promise<{ readonly page: Page; readonly problems: string[] }> {
  const page = await browser.newPage({ viewport: { width: wideWidth, height }, locale: 'en-GB' });
  page.setDefaultTimeout(15_000);
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  page.on('console', (message) => {
    if (/content security policy/i.test(message.text())) problems.push(message.text());
  });
  await page.goto(url);
  return { page, problems };
}

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

interface AxeResult {
  readonly violations: readonly {
    readonly id: string;
    readonly impact: string;
    readonly nodes: readonly { readonly html: string; readonly failureSummary: string }[];
  }[];
}

/** What is shown fits wide and narrow screens, and is accessible in light and dark. */
export async function inspect(page: Page, name: string): Promise<void> {
  for (const width of [360, 390, wideWidth]) {
    await page.setViewportSize({ width, height });
    expect(await page.evaluate(sticksOut), `${name} at ${width} px`).toEqual([]);
  }
  // The color scheme changes only colors, so the other rules run once.
  await page.emulateMedia({ colorScheme: 'dark' });
  expect(await serious(page, { runOnly: ['color-contrast', 'link-in-text-block'] }), `${name}, dark`).toEqual([]);
  await page.emulateMedia({ colorScheme: 'light' });
  expect(await serious(page), `${name}, light`).toEqual([]);
}

/** Reloads the page, and returns a function that reports whether the pattern has been in its DOM at any moment since. */
export async function watchFor(page: Page, pattern: string): Promise<() => Promise<boolean>> {
  await page.addInitScript((source) => {
    new MutationObserver(() => {
      const fields = [...document.querySelectorAll('textarea')].map(({ value }) => value);
      if (new RegExp(source).test(document.documentElement.outerHTML + fields.join()))
        Reflect.set(window, source, true);
    }).observe(document, { subtree: true, childList: true, characterData: true, attributes: true });
  }, pattern);
  await page.reload();
  return () => page.evaluate((source) => Reflect.has(window, source), pattern);
}

const pictureHeightMax = 1_700;

/** Saves a screenshot for the manual, if `npm run screenshots` asked for them. */
export async function takeScreenshot(page: Page, name: string, heightMax = pictureHeightMax): Promise<void> {
  if (pictures === null) return;
  mkdirSync(pictures, { recursive: true });
  const session = await page.context().newCDPSession(page);
  // Charts are redrawn one frame after the viewport changes.
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
  const whole = await page.evaluate(() => document.documentElement.scrollHeight);
  const { data } = await session.send('Page.captureScreenshot', {
    format: 'webp',
    quality: 70,
    captureBeyondViewport: true,
    clip: { x: 0, y: 0, width: wideWidth, height: Math.min(whole, heightMax), scale: 1 },
  });
  writeFileSync(join(pictures, `${name}-${wideWidth}.webp`), data, 'base64');
  await session.detach();
}

/** The later rows of a long table repeat the markup of its first rows, and checking their contrast would dominate a scan. */
const axeContext = JSON.stringify({ exclude: [['tbody > tr:nth-child(n + 31)']] });

async function serious(page: Page, axeOptions: object = {}): Promise<string[]> {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe);
  const options = JSON.stringify({ resultTypes: ['violations'], ...axeOptions });
  const { violations } = (await page.evaluate(`axe.run(${axeContext}, ${options})`)) as AxeResult;
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 200)} ${failureSummary}`),
    );
}

/** Runs in the page: what the screen is too narrow for, but for what can be scrolled by itself. */
function sticksOut(): string[] {
  const width = document.documentElement.clientWidth;
  if (document.documentElement.scrollWidth <= width) return [];
  const wide = [...document.querySelectorAll('main *, header *')].filter(
    (each) => each.getBoundingClientRect().right > width + 1,
  );
  return [
    `${document.documentElement.scrollWidth} px`,
    ...wide.slice(0, 3).map((each) => each.outerHTML.slice(0, 160)),
  ];
}
