/**
 * Returns how many bytes of records of up to `recordBytes` certainly fit into the free pages of a data file. A record
 * needs adjacent pages, so the end of each run of free pages may stay unused. No commit may be in progress.
 */
export function bytesInFreeRuns(path: string, recordBytes: number): number;
