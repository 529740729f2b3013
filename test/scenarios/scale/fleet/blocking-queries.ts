import { Agent, get } from 'node:http';
import type { RegionNode } from '../../../support/harness/node.ts';
import { withRegion } from '../../../support/harness/region.ts';
import { until } from '../../../support/harness/until.ts';
import { inParallel } from '../../lib/in-parallel.ts';
import { peakMiB } from '../../lib/memory.ts';
import { report, type Figure, type Report } from '../../lib/scenario.ts';
import { besideWriter } from './other-writer.ts';
import { prefix, Tally } from './workload.ts';

const queryCount = 2_000;
const keyCount = 1_000;
/** The key that changes is the last one in a listing, so that its value is within the last bytes of the response. */
const changedKey = `${prefix}z`;
const tailBytes = 256;

/** Enough of a response to compare it with another, without keeping or parsing 2,000 bodies. */
interface Summary {
  readonly status: number | undefined;
  readonly index: string;
  readonly bytes: number;
  readonly tail: string;
}

/** 2,000 anonymous queries block on one prefix at the leader, as consul-template's do. One write must give each of them the new state. */
export function runBlockingQueries(): Promise<Report> {
  return withRegion({ settings: { consulPort: 0 } }, async (region) => {
    const leader = await region.leader();
    const client = await region.pinned(leader);
    const keys = [changedKey, ...Array.from({ length: keyCount - 1 }, (_, index) => `${prefix}${index}`)];
    await inParallel({ count: keyCount, open: 128 }, (index) => client.set(keys[index] as string, 'old'));
    const agent = new Agent({ keepAlive: true, maxFreeSockets: queryCount });
    const tally = new Tally();
    const term = await region.term();
    return besideWriter([leader], async (phase) => {
      const figures: Figure[] = [];
      for (const mode of ['default', 'stale']) {
        const url = `${(await leader.status(30_000))?.consulUrl}/v1/kv/${prefix}?recurse${mode === 'stale' ? '&stale' : ''}`;
        const { responses } = await block(leader, { url, agent });
        const wake = (): Promise<unknown> => Promise.all([client.set(changedKey, mode), responses]);
        figures.push(await phase(`one write to all ${mode} queries`, wake));
        const expected = await summaryOf(url, agent);
        if (!expected.tail.includes(btoa(mode))) tally.fail(`a plain read lacks the write: ${expected.tail}`);
        for (const found of (await responses).map((summary) => JSON.stringify(summary)))
          if (found !== JSON.stringify(expected)) tally.fail(`a ${mode} query returned ${found}`);
      }
      figures.push(
        { name: 'elections', value: (await region.term()) - term, unit: 'count', max: 0 },
        { name: 'peak memory of the node', value: peakMiB(leader), unit: 'MiB', max: 1_024 },
      );
      return report(figures, tally.problems);
    }).finally(() => agent.destroy());
  });
}

/** Resolves when all queries block, or one has returned early. */
async function block(
  node: RegionNode,
  { url, agent }: { readonly url: string; readonly agent: Agent },
): Promise<{ readonly responses: Promise<Summary[]> }> {
  const { index } = await summaryOf(url, agent);
  let hasReturned = false;
  const queries = Array.from({ length: queryCount }, () =>
    summaryOf(`${url}&index=${index}`, agent).finally(() => (hasReturned = true)),
  );
  const allBlock = async (): Promise<boolean> => (await node.metric('skerry_front_end_watches')) === queryCount;
  await until('all queries to block', async () => hasReturned || (await allBlock()), 120_000);
  return { responses: Promise.all(queries) };
}

/** Never rejects: a network error is a response without a status. */
function summaryOf(url: string, agent: Agent): Promise<Summary> {
  return new Promise((resolve) => {
    const fail = (error: Error): void => resolve({ status: undefined, index: '', bytes: 0, tail: error.message });
    get(url, { agent }, (response) => {
      const { statusCode: status, headers } = response;
      let bytes = 0;
      let tail = '';
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        tail = (tail + chunk.subarray(-tailBytes).toString('latin1')).slice(-tailBytes);
      });
      response.on('error', fail);
      response.on('end', () => resolve({ status, index: String(headers['x-consul-index']), bytes, tail }));
    }).on('error', fail);
  });
}
