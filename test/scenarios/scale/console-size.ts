import { withCluster } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause } from '../../support/harness/until.ts';
import { chromiumPath } from '../../support/chromium.ts';
import { fill, keyOf, valueOf } from '../lib/many-keys.ts';
import { anonymousMiB } from '../lib/memory.ts';
import { PlainBrowser } from '../lib/plain-browser.ts';
import { type Figure, report, spread, type Scenario } from '../lib/scenario.ts';

const answerMsMax = 300;
const pageMiBMax = 100;
const rounds = 3;
/** So long somebody looks at what came. */
const lookMs = 1_000;
const patienceMs = 900_000;

/** Something in the page: the first element that the selector finds and that has the text in it. */
interface Wanted {
  readonly selector: string;
  readonly text?: string;
}

/** A user action, and the element (`there`) that shows that the page has responded. */
interface Step {
  readonly name: string;
  /** Nothing where it is only waited. */
  readonly click?: Wanted;
  /** Written into it, in place of a click. */
  readonly write?: string;
  readonly there: Wanted;
}

/** One trial is one key. */
export const consoleSize: Scenario = {
  name: 'console-size',
  summary: 'the console of nine nodes with so many keys: how long each view takes, and its memory',
  trials: 1_000_000,
  run: async ({ trials, short = false, say }) => {
    if (chromiumPath === null) return { figures: [], violations: [], skipped: 'there is no chromium on PATH' };
    return withCluster({ sizes: short ? [3, 1, 1] : [3, 3, 3] }, async (cluster) => {
      await fill(cluster.region(0), trials, say);
      await cluster.level(patienceMs);
      say('all nodes have all keys');
      await addConflicts(cluster.regions);
      const browser = new PlainBrowser(chromiumPath ?? '');
      try {
        return report(await measure(browser, cluster.region(0).nodes[0] as RegionNode, { short, say }), []);
      } finally {
        await browser.close();
      }
    });
  },
};

/** A ledger with something in it. */
async function addConflicts(regions: readonly Region[]): Promise<void> {
  const clients = await Promise.all(regions.map((region) => region.client(region.nodes, { region: region.name })));
  for (let i = 0; i < 200; i++)
    await Promise.all(clients.map((client, from) => client.set(`conflict/${i}`, `of region ${from}`)));
}

async function measure(
  browser: PlainBrowser,
  node: RegionNode,
  { short, say }: { readonly short: boolean; readonly say: (line: string) => void },
): Promise<Figure[]> {
  await browser.goTo('about:blank');
  const emptyMiB = anonymousMiB(await browser.pagePid());
  await browser.goTo(`${node.adminUrl}/`);
  await browser.run(answerMs, { name: 'the page', there: { selector: 'h2', text: 'Cross-region replication' } });
  const pid = await browser.pagePid();
  // The first figures of traffic.
  await pause(11_000);
  const took = new Map<string, number[]>();
  let mostMiB = 0;
  const watch = setInterval(() => (mostMiB = Math.max(mostMiB, anonymousMiB(pid))), 100);
  for (let round = 0; round < (short ? 1 : rounds); round++) {
    for (const step of stepsOf(round)) {
      took.set(step.name, [...(took.get(step.name) ?? []), await browser.run(answerMs, step)]);
      await pause(lookMs);
    }
    say(`round ${round + 1} of ${rounds}: the page has ${Math.round(anonymousMiB(pid))} MiB`);
  }
  const [keys, search] = searchOfAll;
  await browser.run(answerMs, keys);
  const searchMs = await browser.run(answerMs, search);
  clearInterval(watch);
  const heap = await browser.collectGarbage();
  return [
    ...[...took].flatMap(([name, samples]) => spread(name, samples, { max: answerMsMax }).slice(1)),
    { name: 'a text searched for in all names, to the end', value: searchMs, unit: 'ms' },
    { name: 'its program and data after all that', value: heap, unit: 'MiB' },
    { name: 'memory of the page after a collection of garbage', value: anonymousMiB(pid), unit: 'MiB' },
    { name: 'memory of an empty page', value: emptyMiB, unit: 'MiB' },
    { name: 'memory of the page, most', value: mostMiB, unit: 'MiB', max: pageMiBMax },
  ];
}

const view = (name: string): Wanted => ({ selector: `header a[href="#/${name}"]` });

/** Every round opens a key that was not open yet. */
function stepsOf(round: number): Step[] {
  const tab = (text: string): Wanted => ({ selector: '.tabs a', text });
  const [key, other] = [keyOf(round), keyOf(rounds + round)];
  return [
    { name: 'keys', click: view('keys'), there: { selector: '.tree .branch', text: 'key/' } },
    {
      name: 'a folder of all keys',
      click: { selector: '.tree .branch', text: 'key/' },
      there: { selector: '.tree .leaf', text: '0000020' },
    },
    { name: 'more of them', click: { selector: '.tree .more' }, there: { selector: '.tree .leaf', text: '0000100' } },
    {
      name: 'a key',
      click: { selector: '.tree .leaf', text: key.slice('key/'.length) },
      there: { selector: 'pre.content', text: valueOf(round) },
    },
    {
      name: 'a key as each region and node sees it',
      click: { selector: '.tree .leaf', text: other.slice('key/'.length) },
      there: { selector: 'caption', text: `${other} as each region` },
    },
    {
      name: 'keys that begin with a text',
      click: { selector: 'input[type=search]' },
      write: keyOf(500 + round),
      there: { selector: '.found li', text: keyOf(500 + round) },
    },
    { name: 'conflicts', click: view('conflicts'), there: { selector: '.records li' } },
    { name: 'traffic', click: view('traffic'), there: { selector: '.charts canvas' } },
    { name: 'replication', click: view('try'), there: { selector: 'button', text: 'Write a key' } },
    { name: 'network partition', click: tab('Network partition'), there: { selector: 'h2', text: 'Cut, write, heal' } },
    { name: 'map', click: view('map'), there: { selector: '.regions .table' } },
  ];
}

/** A page of names after the other, as far as there are any. */
const searchOfAll = [
  { name: 'keys', click: view('keys'), there: { selector: '.tree .branch', text: 'key/' } },
  {
    name: 'search',
    click: { selector: 'input[type=search]' },
    write: 'no key has this',
    there: { selector: '.side .hint', text: 'No matching keys' },
  },
] as const satisfies readonly Step[];

/** Runs in the page. Measures the time from the click to the first frame that shows the result. */
function answerMs({ name, click, write, there }: Step): Promise<number> {
  const find = ({ selector, text = '' }: Wanted): HTMLElement | undefined =>
    [...document.querySelectorAll<HTMLElement>(selector)].find((each) => each.textContent.includes(text));
  const target = click === undefined ? document.body : find(click);
  if (target === undefined) throw new Error(`${name}: there is nothing to click at ${click?.selector}`);
  const startedMs = performance.now();
  if (write !== undefined) {
    (target as HTMLInputElement).value = write;
    target.dispatchEvent(new InputEvent('input', { bubbles: true }));
  } else if (click !== undefined) target.click();
  return new Promise((resolve, reject) => {
    const look = (): void => {
      const ms = performance.now() - startedMs;
      if (find(there) !== undefined) resolve(ms);
      else if (ms > 300_000) reject(new Error(`${name}: no answer`));
      else requestAnimationFrame(look);
    };
    requestAnimationFrame(look);
  });
}
