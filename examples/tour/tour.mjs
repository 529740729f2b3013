import { connect } from '@skerry/client';
import { chaos, repair } from './chaos.mjs'; // these run `skerry chaos`

await repair();
const eu = await connect({ endpoints: ['ws://127.0.0.1:7110'] }); // region-1
const us = await connect({ endpoints: ['ws://127.0.0.1:7210'] }); // region-2
const visits = async (db) => Number((await db.counter('tour/visits').get({ consistent: false })).value);
await eu.deletePrefix('tour/', { regions: 'all' });

// A write needs one node or one region. A condition has one winner in all regions.
await eu.set('tour/mode', 'draft', { consistent: false });
await eu.set('tour/mode', 'fast');
const swaps = await Promise.all([eu, us].map((db) => db.swap('tour/mode', 'slow', 'fast')));
console.log('winners of two swaps:', swaps.filter(({ outcome }) => outcome === 'applied').length);

// region-1 loses its links and its quorum.
await chaos('cut region-1 region-2', 'cut region-1 region-3', 'kill region-1-2 region-1-3');
const { receipt } = await eu.counter('tour/visits').add(2, { consistent: false });
await us.counter('tour/visits').add(3);
console.log('partitioned:', await visits(eu), await visits(us));

await repair();
await eu.receipt(receipt).wait({ regions: 'all' });
await us.replicated({ regions: 'all' });
console.log('converged:', await visits(eu), await visits(us));

await chaos('stop-region region-1'); // its client fails over
console.log('region lost:', (await eu.get('tour/mode')).value, await visits(eu));

await Promise.all([eu.close(), us.close(), repair()]);
