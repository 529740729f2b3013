// @ts-check
/**
 * A client that does one thing very often and all at once, in a process of its own: `node loud-caller.mjs SPEC`, where SPEC
 * is a `LoudSpec` as JSON. Prepares what it needs, says `ready`, begins when it is told `go`, and says `{ done, failed }`
 * every 100 ms and `{ ended: true }` at last. Ends with its parent. Plain JavaScript, as `log-callers.mjs`.
 */
import { once } from 'node:events';
import { connect } from '@skerry/client';
import { decodeServerFrame, encodeFrame, protocolVersion } from '@skerry/protocol';
import { WebSocket } from 'ws';

/** @type {import('./loud-caller.ts').LoudSpec} */
const spec = JSON.parse(process.argv[2] ?? '{}');
const { count, endpoints } = spec;
const client = await connect({ endpoints, discover: false });
let done = 0;
/** How often each error came. @type {Record<string, number>} */
const failed = {};
const largeBytes = 512 * 1_024;
const largeKeys = Array.from({ length: 16 }, (_, index) => `large/${index}`);
/** As locks have. */
const ttlMs = 10_000;

/** What each row prepares; what it returns is done at the word `go`. @type {Record<string, () => Promise<() => Promise<unknown>>>} */
const rows = {
  'set additions': async () => () => all((index) => client.setOf('loud/set').add(`element ${index}`)),
  'quorum-less additions': async () => () =>
    all((index) => client.setOf('loud/local').add(`element ${index}`, { consistent: false })),
  'counter additions': async () => () => all(() => client.counter('loud/counter').add(1)),
  'values side by side': async () => () => all((index) => client.multi('loud/multi').set(`value ${index}`)),
  documents: async () => () =>
    all((index) =>
      client.document(`loud/document/${index % 100}`).change((draft) => {
        draft[`field ${index}`] = index;
      }),
    ),
  watches: async () => () => all((index) => firstState(`loud/watched/${index}`)),
  leases: async () => () =>
    all(async (index) => {
      const key = `loud/lease/${index}`;
      const lease = await client.lease(ttlMs, { key });
      await client.set(key, 'held', { lease: lease.id });
    }).then(() => client.close()),
  'deletes, then lists': async () => {
    await all((index) => client.set(`loud/deleted/${index}`, 'gone soon'), 1_000);
    done = 0;
    return async () => {
      await all((index) => client.delete(`loud/deleted/${index}`));
      done = 0;
      await all(() => client.list('loud/deleted/'), 1_000);
    };
  },
  'large reads': async () => {
    await storeLarge();
    return () => all((index) => client.get(largeKeys[index % largeKeys.length] ?? '', { as: 'bytes' }));
  },
  'large transactions': async () => {
    await storeLarge();
    const reads = (/** @type {number} */ length) => Array.from({ length }, () => ({ get: largeKeys[0] ?? '' }));
    // As many as one may have, and far too many.
    const kinds = [reads(15), reads(512)];
    return () => all((index) => client.txn({ then: kinds[index % kinds.length] ?? [] }), 16);
  },
  'unread answers': async () => {
    await storeLarge();
    return unread;
  },
};

process.on('disconnect', () => process.exit(0));
const run = await rows[spec.row]?.();
if (run === undefined) throw new Error(`no row ${spec.row}`);
done = 0;
const reports = setInterval(report, 100);
process.send?.('ready');
await once(process, 'message');
await run();
clearInterval(reports);
report();
process.send?.({ ended: true });

/** Makes `count` calls, `open` at once. @param {(index: number) => Promise<unknown>} call */
async function all(call, open = count) {
  let next = 0;
  const worker = async () => {
    while (next < count) {
      const index = next++;
      try {
        await call(index);
        done++;
      } catch (error) {
        const name = /** @type {{ code?: string }} */ (error).code ?? String(error);
        failed[name] = (failed[name] ?? 0) + 1;
      }
    }
  };
  await Promise.all(Array.from({ length: open }, worker));
}

/** A watch that stays open; resolves when it has told the state. @param {string} key */
async function firstState(key) {
  for await (const batch of client.watch(key)) if (batch !== undefined) return hold(client.watch(key));
}

/** @param {AsyncIterable<unknown>} watch */
function hold(watch) {
  void (async () => {
    for await (const batch of watch) void batch;
  })().catch(() => {});
}

async function storeLarge() {
  for (const key of largeKeys) await client.set(key, new Uint8Array(largeBytes).fill(65));
}

/** Sends requests and never reads the responses. */
async function unread() {
  const socket = new WebSocket(endpoints[0] ?? '', { perMessageDeflate: false });
  await once(socket, 'open');
  socket.send(encodeFrame([{ kind: 'hello', protocolVersion, cluster: null }]));
  const [welcome] = await once(socket, 'message');
  decodeServerFrame(welcome);
  socket.pause();
  for (let requestId = 1; requestId <= count; requestId++) {
    const key = largeKeys[requestId % largeKeys.length] ?? '';
    const operation = /** @type {const} */ ({ kind: 'get', key, consistent: false });
    socket.send(encodeFrame([{ kind: 'request', requestId, timeoutMs: null, operation }]));
    done++;
  }
  await new Promise((resolve) => setTimeout(resolve, 5_000));
  socket.terminate();
}

function report() {
  process.send?.({ done, failed });
}
