import { dateExists, timesExist } from './dates.ts';
import { exactNumber, type Numeric } from './numbers.ts';

/* Reads an unquoted scalar as YAML 1.1 or 1.2 does. Null, infinity and NaN are omitted, because both versions agree on them. */

/** A string is the text as it was written. */
export type Reading = string | boolean | Numeric;

export function readAsYaml12(source: string): Reading {
  if (/^(?:[Tt]rue|TRUE)$/.test(source)) return true;
  if (/^(?:[Ff]alse|FALSE)$/.test(source)) return false;
  const isNumber = /^(?:0o[0-7]+|0x[\da-fA-F]+|[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?)$/.test(source);
  return isNumber ? exactNumber(source) : source;
}

/** The library's own rules for 1.1 are too wide: they read `e3` and `08:30` as numbers. A timestamp stays a string. */
export function readAsYaml11(source: string): Reading {
  if (/^(?:[Yy]|[Yy]es|YES|[Tt]rue|TRUE|[Oo]n|ON)$/.test(source)) return true;
  if (/^(?:[Nn]|[Nn]o|NO|[Ff]alse|FALSE|[Oo]ff|OFF)$/.test(source)) return false;
  const magnitude = unsignedNumber(source.replace(/^[-+]/, ''));
  if (magnitude === null || Number.isNaN(magnitude)) return source;
  return source.startsWith('-') ? -magnitude : magnitude;
}

function unsignedNumber(source: string): Numeric | null {
  if (!/^[\d.]/.test(source)) return null;
  const digits = source.replaceAll('_', '');
  if (/^0[0-7_]+$/.test(source)) return exactNumber(`0o${digits}`);
  if (/^(?:0b[01_]+|0x[\da-fA-F_]+|0|[1-9][\d_]*)$/.test(source)) return exactNumber(digits);
  if (/^(?:\d[\d_]*\.|\.\d)[\d_]*(?:[eE][-+]\d+)?$/.test(source)) return exactNumber(digits);
  if (!/^(?:[1-9][\d_]*(?::[0-5]?\d){1,64}|\d[\d_]*(?::[0-5]?\d){1,64}\.[\d_]*)$/.test(source)) return null;
  const [whole = '', fraction = '0'] = digits.split('.');
  const base60 = whole.split(':').reduce((sum, part) => sum * 60n + BigInt(part), 0n);
  return exactNumber(`${base60}.${fraction}`);
}

const timestamp =
  /^\d{4}-(?:\d\d-\d\d|\d\d?-\d\d?(?:[Tt]|[ \t]+)\d\d?:\d\d:\d\d(?:\.\d*)?(?:[ \t]*(?:Z|[-+]\d\d?(?::\d\d)?))?)$/;

/** Whether the text has the form of a YAML 1.1 timestamp, and names a moment that exists. */
export function timestampKind(source: string): 'valid' | 'impossible' | null {
  if (!timestamp.test(source)) return null;
  return dateExists(source) && timesExist(source) ? 'valid' : 'impossible';
}
