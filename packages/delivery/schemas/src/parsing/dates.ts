const daysInMonth = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** True if the date at the start of the text, such as `2026-02-28`, is in the calendar. Python has no year 0. */
export function dateExists(text: string): boolean {
  const [year = 0, month = 0, day = 0] = /^(\d+)-(\d+)-(\d+)/.exec(text)?.slice(1).map(Number) ?? [];
  const isLeapYear = year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
  const days = month === 2 && isLeapYear ? 29 : (daysInMonth[month - 1] ?? 0);
  return year >= 1 && day >= 1 && day <= days;
}

/** True if each time of day and each UTC offset in the text is in range. Go and Python refuse a leap second. */
export function timesExist(text: string): boolean {
  return [...text.matchAll(/(\d\d?):(\d\d)(?::(\d\d))?/g)].every(
    ([, hour, minute, second = '0']) => Number(hour) < 24 && Number(minute) < 60 && Number(second) < 60,
  );
}
