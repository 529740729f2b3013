import { EventSource } from 'eventsource';

/** Tells each event of a prefix by a line, through whatever happens to the node, until it is told to end. */
const source = new EventSource(`${process.argv[2]}/v1/watch?prefix=events%2F`);
source.addEventListener('open', () => console.log('open'));
source.addEventListener('message', ({ data }) => {
  for (const { key, value } of JSON.parse(data).events) console.log(`${key}=${value}`);
});
source.addEventListener('error', () => {
  if (source.readyState !== EventSource.CLOSED) return;
  console.log('given up');
  process.exitCode = 1;
});
process.stdin.on('end', () => source.close()).resume();
