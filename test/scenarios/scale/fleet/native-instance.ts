import { connect, type Client } from '@skerry/client';
import { prefix, type Instance, type Tally } from './workload.ts';

/** All instances share one event loop, whose turns take seconds while 2,000 of them connect. A connection needs several turns. */
const connectTimeoutMs = 60_000;

/** Uses the client library, with its default settings otherwise. */
export async function joinNative(endpoints: readonly string[], tally: Tally): Promise<Instance> {
  let client: Client | undefined;
  let isClosed = false;
  const follow = async (onLoaded: () => void): Promise<void> => {
    client = await connect({ endpoints, connectTimeoutMs });
    const onEvent = tally.watcher();
    let loaded: number | null = 0;
    for await (const { events, reset, resetBegins } of client.watch(prefix, { prefix: true, cursor: '' })) {
      if (reset === undefined) for (const { value } of events) onEvent(value ?? '');
      else if (loaded === null) tally.fail('a watch started over with the current state');
      else {
        loaded = (resetBegins === true ? 0 : loaded) + events.length;
        if (reset === 'more') continue;
        tally.loaded(loaded);
        loaded = null;
        onLoaded();
      }
    }
  };
  await new Promise<void>((resolve) => {
    follow(resolve).catch((error: unknown) => {
      if (!isClosed) tally.fail(String(error));
      resolve();
    });
  });
  return {
    close: () => {
      isClosed = true;
      return client?.close();
    },
  };
}
