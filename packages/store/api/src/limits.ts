/**
 * The limit on leases in one `renewLeases` request. That many renewals occupy the event loop for a few milliseconds.
 */
export const leasesPerRequestMax = 512;
