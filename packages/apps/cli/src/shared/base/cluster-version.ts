/**
 * The cluster version of a cluster whose regions are all new. It repeats `currentClusterVersion`, because the server's
 * package is slow to load.
 */
export const newClusterVersion = '0.9';
