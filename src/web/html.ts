/** Renders the HTML of the one-time page. */

import { commandExample } from '../core/message.ts';
import type { PropertyName } from '../core/names.ts';
import type { ValueOutcome } from '../secrets/value-request.ts';
import { pageScript, pageStyle } from './assets.ts';
import type { FoundRequest } from './one-time-links.ts';

export interface FormView {
  readonly token: string;
  readonly found: FoundRequest;
  readonly problems: ReadonlyMap<PropertyName, string>;
  readonly now: number;
}

/**
 * Renders the form: a summary of what will be written, and a field for each value. It never echoes anything that the
 * user entered.
 */
export function renderForm({ token, found, problems, now }: FormView): string {
  const { request, check, expires } = found;
  const { subject, actor, fields } = request;
  const isFile = subject.into === 'git';
  const minutes = Math.max(1, Math.ceil((Date.parse(expires) - now) / 60_000));
  return renderDocument(
    `Enter ${subject.what}`,
    html`<p class="who">Chatelaine, for @${actor.name} alone</p>
<h1>Enter ${subject.what}</h1>
<p>Code of this page: <strong class="check">${check}</strong>. The message with the link shows the same; if it doesn’t, close this page.</p>
${problems.size === 0 ? html`` : html`<div class="box wrong" role="alert" tabindex="-1" data-focus><p><strong>Nothing was written, and nothing of what you gave was kept.</strong> Give every value again.</p></div>`}
<dl>
<dt>Written to</dt><dd><code>${subject.where}</code>, ${isFile ? 'encrypted for the cluster' : fields.length === 1 ? 'this property alone' : 'these properties alone'}</dd>
<dt>Asked by</dt><dd>@${actor.name}, request ${request.requestId}</dd>
${subject.fields.map(
  ({ label, value }) => html`<dt>${label}</dt><dd>${value}</dd>
`,
)}<dt>Good for</dt><dd>${String(minutes)} more min, until ${expires.slice(11, 16)} UTC, and once</dd>
</dl>
${subject.warnings.map(
  (warning) => html`<p class="box warn">${warning}</p>
`,
)}<form method="post" action="/value/${token}" enctype="multipart/form-data" autocomplete="off">
${fields.map((name, index) => renderField(name, index, problems.get(name)))}
<button type="submit">${isFile ? 'Encrypt and propose' : 'Write to Vault'}</button>
<p id="sending" class="hint" role="status" aria-live="polite"></p>
<p class="hint">Nothing is written before you press it. The value goes ${isFile ? 'into the encrypted file' : 'to Vault'} and nowhere else: not to Slack, not into a log.</p>
</form>`,
  );
}

function renderDocument(title: string, body: Markup): string {
  return html`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><meta name="robots" content="noindex"><title>${title} · Chatelaine</title>
<style>${new Markup(pageStyle)}</style></head>
<body><main>
${body}
</main><script>${new Markup(pageScript)}</script></body></html>
`.text;
}

/** Text that is already HTML, and is not escaped again. */
export class Markup {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type Part = string | Markup | readonly Markup[];

/** A template tag that escapes every interpolated value except `Markup`. */
export function html(strings: TemplateStringsArray, ...parts: readonly Part[]): Markup {
  return new Markup(
    strings
      .map((text, index) => text + (index < parts.length ? renderPart(parts[index] ?? '') : ''))
      .join(''),
  );
}

function renderPart(part: Part): string {
  if (part instanceof Markup) return part.text;
  return typeof part === 'string' ? escapeText(part) : part.map(({ text }) => text).join('');
}

function escapeText(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
    .replaceAll("'", '&#39;');
}

function renderField(name: PropertyName, index: number, problem: string | undefined): Markup {
  const at = String(index);
  const described = problem === undefined ? `hint-${at} note-${at}` : `problem-${at} hint-${at} note-${at}`;
  return html`<fieldset><legend>${name}</legend>
${problem === undefined ? html`` : html`<p class="problem" id="problem-${at}">${name} ${problem}.</p>`}
<label for="line-${at}">Value of ${name}, one line</label>
<div class="row"><input id="line-${at}" name="line-${at}" type="password" autocomplete="off" autocapitalize="off" spellcheck="false" data-line="${at}" aria-describedby="${described}"${problem === undefined ? html`` : html` aria-invalid="true"`}>
<button type="button" hidden data-shows="line-${at}" aria-pressed="false" aria-label="Show the value of ${name}">Show</button></div>
<p class="hint" id="hint-${at}">Written exactly as given: no space is taken away.</p>
<p class="note" id="note-${at}" role="status" aria-live="polite"></p>
<details${problem === undefined ? html`` : html` open`}><summary>Several lines, or a file</summary>
<label for="lines-${at}">Several lines of ${name}</label>
<textarea id="lines-${at}" name="lines-${at}" rows="5" autocomplete="off" autocapitalize="off" spellcheck="false" data-lines="${at}" aria-describedby="clear-${at}"></textarea>
<p class="hint" id="clear-${at}">In clear while you type: mind who sees your screen. Line breaks are written as LF.</p>
<label for="file-${at}">A file with ${name}: its bytes are written as they are</label>
<input id="file-${at}" name="file-${at}" type="file" data-file="${at}">
<fieldset><legend>If that ends with a line break</legend>
<label><input type="radio" name="end-${at}" value="remove"> leave that one out</label>
<label><input type="radio" name="end-${at}" value="keep"> it belongs to the value</label></fieldset>
</details></fieldset>
`;
}

/** Renders the result of the write itself. Later progress appears in the Slack message. */
export function renderOutcome({ state, title, lines }: ValueOutcome): string {
  const mark = { written: '✓', refused: '✗', unknown: '▲' }[state];
  return renderMessage({ title: `${mark} ${title}`, lines, kind: state });
}

const askAgain = 'Ask for a new link with the same command.';

const nothingWritten = 'Nothing was written, and nothing of what you gave was kept.';

/** The texts of all pages without a form. */
export const pageTexts = {
  usedUp: `The link is used up. ${askAgain}`,
  unsure: (requestId: string): ValueOutcome => ({
    state: 'unknown',
    title: 'Whether it was written is not known',
    lines: [
      `That is a fault of Chatelaine itself; the log has more by the request id ${requestId}.`,
      `Run ${commandExample('/secret status')} before you enter the value again.`,
    ],
  }),
  pages: {
    nothing: {
      title: 'There is nothing here',
      lines: ['One-time pages are reached by the link that Chatelaine gives.'],
    },
    unknown: {
      title: 'This link is not known',
      lines: ['It may have been cut on its way, or is long over. Nothing was written.', askAgain],
    },
    used: {
      title: 'This link was used already',
      lines: [
        'A link works once. If you used it, the card where you asked tells what became of it.',
        'If it was not you, somebody else had the link: rotate what it was for, or set it again.',
      ],
    },
    expired: {
      title: 'This link is over',
      lines: ['It worked for ten minutes. Nothing was written with it.', askAgain],
    },
    many: {
      title: 'Too many links that are not known',
      lines: ['Try yours again in a minute. Nothing was written.'],
    },
    elsewhere: {
      title: 'This form was not sent by our page',
      lines: [nothingWritten, 'Open the link itself, and send the form from there.'],
    },
    broken: {
      title: 'This form could not be read',
      lines: [nothingWritten, 'Open the link again, and give it once more.'],
    },
    large: {
      title: 'That is too much',
      lines: [nothingWritten, 'A value has 256 KiB at most, and all together 1 MiB.'],
    },
    busy: {
      title: 'Too many forms are coming in',
      lines: [nothingWritten, 'Try it again in a minute: the link still works.'],
    },
    away: {
      title: 'This can’t be looked up now',
      lines: [
        'The API server, where requests are kept, does not answer this replica.',
        nothingWritten,
        'Try it again in a minute.',
      ],
    },
    unsupported: {
      title: 'This replica doesn’t know what this was asked for',
      lines: [
        'Another version of Chatelaine made the link, as during an upgrade.',
        nothingWritten,
        'Try it again in a minute: the link still works.',
      ],
    },
    unspent: {
      title: 'The link could not be used up',
      lines: [
        'The API server, where requests are kept, does not answer.',
        nothingWritten,
        `Try it again in a minute. If the link is said to be used then, that was this try: ${askAgain}`,
      ],
    },
    failed: {
      title: 'A fault of Chatelaine itself',
      lines: [`Run ${commandExample('/secret status')} before you enter the value again.`],
    },
  },
} as const;

/** Renders a page that has only a message. */
export function renderMessage(message: {
  readonly title: string;
  readonly lines: readonly string[];
  readonly kind: string;
}): string {
  return renderDocument(
    message.title,
    html`<p class="who">Chatelaine</p>
<div class="box ${message.kind}" role="alert" tabindex="-1" data-focus><h1>${message.title}</h1>
${message.lines.map(
  (line) => html`<p>${line}</p>
`,
)}</div>`,
  );
}
