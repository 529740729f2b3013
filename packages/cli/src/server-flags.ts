/**
 * V8's flags for a node. It has deadlines from its first second on, and nearly all that it runs then it runs for the first time.
 * Compiled at once, without optimizing, that takes less than interpreted until it is found to be worth compiling. What of that has
 * not run for long is forgotten again: some 25 MiB in each process.
 *
 * After a quiet minute V8 lets the heap grow by a tenth or a third only before it collects all of it again, and stays with that
 * under load: four full collections a second, and a third fewer sets. It may always grow to two and a half times what is live
 * (docs/internals/performance.md).
 *
 * Little survives a young collection, so helper threads cost more CPU time than they save, and the event loop waits for them when
 * the cores are busy.
 *
 * V8 forgets the shape of a class after two full collections that find no instance, and discards all optimized code that uses it. Readers
 * and writers of bytes live only within a turn, so nearly every hot function would be compiled again and again.
 *
 * By default V8 optimizes a function after some hundred calls. A fleet that connects calls hundreds of functions about that often and then
 * no more, so compiling them took a fifth of its CPU time. Code under real load reaches the higher budget within a second.
 */
export const serverFlags: readonly string[] = [
  '--always-sparkplug',
  '--flush-baseline-code',
  '--heap-growing-percent=150',
  '--interrupt-budget=300000',
  '--no-parallel-scavenge',
  '--retain-maps-for-n-gc=1000000',
];
