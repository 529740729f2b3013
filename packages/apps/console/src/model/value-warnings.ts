/* These functions need the parsers of YAML and TOML, so the editor imports this module only dynamically. */

export { jsonMistake, valueWarnings } from '@skerry/delivery';
