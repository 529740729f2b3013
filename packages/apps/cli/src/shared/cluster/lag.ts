/** Replication normally takes one round trip, so a write that has waited for longer than this suggests a problem. */
export const lagMsMax = 5_000;
