/** The schemas of arguments that take a duration or a date. */

import { validatedString } from '../../../core/names/names.ts';
import { type Parsed, parseTypedDuration, parseTypedTime } from '../../../core/typed-time.ts';

/**
 * A duration in any usual spelling. `format` checks the command's limits, and returns the one spelling that the
 * handler and stored records use. `keywords` are accepted instead of a duration.
 */
export function durationArgument(
  format: (milliseconds: number, typed: string) => Parsed<{ readonly text: string }>,
  keywords: readonly string[] = [],
) {
  const read = (typed: string): Parsed<{ readonly text: string }> => {
    const keyword = keywords.find((each) => each === typed.toLowerCase());
    if (keyword !== undefined) return { text: keyword };
    const duration = parseTypedDuration(typed);
    return 'problem' in duration ? duration : format(duration.ms, typed);
  };
  // This uses `overwrite`, because `transform` would remove the argument's default from the JSON schema.
  return validatedString((typed) => problemOf(read(typed)))
    .overwrite((typed) => {
      const result = read(typed);
      return 'text' in result ? result.text : typed;
    })
    .meta({ isTime: true });
}

/** A date, or a duration that counts back from now. The handler resolves it with `resolveTypedTime`. */
export function timeArgument() {
  return validatedString((typed) => problemOf(parseTypedTime(typed))).meta({ isTime: true });
}

export function problemOf<Value extends object>(result: Parsed<Value>): string | undefined {
  return 'problem' in result ? result.problem : undefined;
}
