/** Messages for the outcomes of a write that timed out. */
export const outcomeTexts = {
  notApplied: 'No quorum responded in time. The change was not applied and never will be.',
  undecided:
    'The quorum was lost during the write, so the change may have been applied. The result appears here when the quorum returns.',
} as const;
