import { plan, type PlantedBug } from './lib/bug.ts';

const reports = 'packages/store/replica/src/regions/beats/reports.ts';

/** Faults in the reports by which regions trim their logs and collect tombstones. */
export const topologyBugs: readonly PlantedBug[] = [
  {
    name: 'report-counted-before-its-log',
    what: "A report counts before the reporter's log is applied up to the report's head.",
    edits: [{ file: reports, find: 'regions.applied(origin) >= head', replace: 'regions.applied(origin) + head >= 0' }],
    caughtBy: plan('topologies-157'),
  },
  {
    name: 'report-of-earlier-life',
    what: "The positions that a region reported before it was rebuilt still count for the region's new life.",
    edits: [
      {
        file: reports,
        find: 'if (known?.origin !== report.origin) return report;',
        replace: 'if (known === undefined) return report;',
      },
    ],
    caughtBy: plan('topologies-157'),
  },
];
