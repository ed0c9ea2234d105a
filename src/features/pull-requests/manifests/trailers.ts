/** Formats a commit message with Git trailers. */

const trailerName = /^[A-Z][A-Za-z-]{1,40}$/;

/**
 * Builds a commit message with trailers (`Requested-by: …`) in the format of `git interpret-trailers`, omitting empty
 * ones. Threat: user input that forges a trailer. Line breaks in the subject and the trailers therefore become
 * spaces.
 */
export function withTrailers(
  { subject, body }: { readonly subject: string; readonly body?: string },
  trailers: Readonly<Record<string, string>>,
): string {
  const lines = Object.entries(trailers)
    .filter(([name, text]) => trailerName.test(name) && foldWhitespace(text) !== '')
    .map(([name, text]) => `${name}: ${foldWhitespace(text)}`);
  const paragraphs = [
    foldWhitespace(subject),
    ...bodyParagraphs(body),
    ...(lines.length === 0 ? [] : [lines.join('\n')]),
  ];
  return `${paragraphs.join('\n\n')}\n`;
}

/**
 * Replaces each run of whitespace and control characters with one space. Unlike `toOneLine`, this keeps the
 * zero-width spaces that `defuse` adds.
 */
function foldWhitespace(text: string): string {
  // eslint-disable-next-line no-control-regex
  return text.replace(/[\u0000-\u001f\u007f-\u009f\u2028\u2029\s]+/g, ' ').trim();
}

/** Splits the body into paragraphs, and quotes with `>` any line that looks like a trailer. */
function bodyParagraphs(body: string | undefined): readonly string[] {
  return (body ?? '')
    .split(/\n\s*\n/)
    .map((paragraph) => paragraph.trim().replace(/^(?=[A-Za-z-]+\s*:)/gm, '> '))
    .filter((paragraph) => paragraph !== '');
}
