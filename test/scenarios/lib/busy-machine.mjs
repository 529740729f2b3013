// Occupies one core intermittently, until the parent process exits or the given time has passed.
const [busyMs, idleMs, forMs] = process.argv.slice(2).map(Number);
const endMs = performance.now() + forMs;
process.on('disconnect', () => process.exit(0));

const burn = () => {
  const untilMs = performance.now() + busyMs * (0.5 + Math.random());
  while (performance.now() < untilMs);
  if (performance.now() >= endMs) process.exit(0);
  setTimeout(burn, idleMs * (0.5 + Math.random()));
};
burn();
