/** Renders the HTML of the one-time page. */

import { commandExample } from '../../core/cards/message.ts';
import { utcDate } from '../../core/expiry-date.ts';
import type { KeyName } from '../../core/names/names.ts';
import { dayMs } from '../../core/time.ts';
import type { ValueOutcome } from '../../keys/values/request.ts';
import { pageScript, pageStyle } from './assets.ts';
import type { FoundRequest } from './one-time-links.ts';

export interface FormPayload {
  readonly token: string;
  readonly found: FoundRequest;
  readonly problems: ReadonlyMap<KeyName, string>;
  readonly now: number;
  /** Why the last submission wasn't written. */
  readonly refusal?: ValueOutcome;
}

/**
 * Renders the form: a summary of what will be written, and a field for each value. It never echoes anything that the
 * user entered.
 */
export function renderForm({ token, found, problems, now, refusal }: FormPayload): string {
  const { request, check, expires } = found;
  const { subject, actor, fields } = request;
  const isFile = subject.into === 'git';
  const minutes = Math.max(1, Math.ceil((Date.parse(expires) - now) / 60_000));
  return renderDocument(
    `Enter ${subject.what}`,
    html`<p class="who">Chatelaine · only for @${actor.name}</p>
<h1>Enter ${subject.what}</h1>
<p>Verification code: <strong class="check">${check}</strong>. If the message with the link shows a different code, close this page.</p>
${problems.size === 0 ? html`` : html`<div class="box wrong" role="alert" tabindex="-1" data-focus><p><strong>Nothing was written, and your input was discarded.</strong> Enter all values again.</p></div>`}${renderRefusal(refusal)}
<dl>
<dt>Written to</dt><dd><code>${subject.where}</code>, ${isFile ? 'encrypted for the cluster' : 'without changing other keys'}</dd>
<dt>Requested by</dt><dd>@${actor.name}, request ${request.requestId}</dd>
${subject.fields.map(
  ({ label, value }) => html`<dt>${label}</dt><dd>${value}</dd>
`,
)}<dt>Link</dt><dd>Single use. Expires in ${String(minutes)} min, at ${expires.slice(11, 16)} UTC</dd>
</dl>
${subject.warnings.map(
  (warning) => html`<p class="box warn">${warning}</p>
`,
)}<form method="post" action="/value/${token}" enctype="multipart/form-data" autocomplete="off">
${fields.map((name, index) => renderField(name, index, problems.get(name), renderExpiry(name, index, subject.expires, now)))}
<button type="submit">${isFile ? 'Encrypt and open pull request' : 'Write to Vault'}</button>
<p id="sending" class="hint" role="status" aria-live="polite"></p>
<p class="hint">Nothing is written until you submit this form. Chatelaine saves the value only to ${isFile ? 'the encrypted file' : 'Vault'}, and never logs it or sends it to Slack.</p>
</form>`,
  );
}

/** A reload makes the browser send the same form again, so the server needn't keep a value or send it back. */
function renderRefusal(refusal: ValueOutcome | undefined): Markup {
  if (refusal === undefined) return html``;
  return html`<div class="box wrong" role="alert" tabindex="-1" data-focus><p><strong>${refusal.title}</strong></p>
${refusal.lines.map((line) => html`<p>${line}</p>`)}
<p><strong>This link still works.</strong> Once the cause is fixed, reload this page and let your browser send the form again, or enter the values again below.</p></div>`;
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
  return new Markup(strings.map((text, index) => text + renderPart(parts[index] ?? '')).join(''));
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

function renderExpiry(name: KeyName, index: number, date: string | undefined, now: number): Markup {
  if (date === undefined) return html``;
  const id = `expires-${index}`;
  return html`<label for="${id}">Expiry date of ${name} (optional)</label>
<input id="${id}" name="${id}" type="date" min="${utcDate(now + dayMs)}" max="9999-12-31" value="${date}" aria-describedby="${id}-hint">
<p class="hint" id="${id}-hint">The value appears on the to-do list 30 days before it expires.</p>`;
}

function renderField(name: KeyName, index: number, problem: string | undefined, expiry: Markup): Markup {
  const at = String(index);
  const described = problem === undefined ? `hint-${at} note-${at}` : `problem-${at} hint-${at} note-${at}`;
  return html`<fieldset><legend>${name}</legend>
${problem === undefined ? html`` : html`<p class="problem" id="problem-${at}">${name} ${problem}.</p>`}
<label for="line-${at}">Value of ${name}</label>
<div class="row"><input id="line-${at}" name="line-${at}" type="password" autocomplete="off" autocapitalize="off" spellcheck="false" data-line="${at}" aria-describedby="${described}"${problem === undefined ? html`` : html` aria-invalid="true"`}>
<button type="button" hidden data-shows="line-${at}" aria-pressed="false" aria-label="Show the value of ${name}">Show</button></div>
<p class="hint" id="hint-${at}">Saved exactly as entered, including spaces.</p>
<p class="note" id="note-${at}" role="status" aria-live="polite"></p>
<details${problem === undefined ? html`` : html` open`}><summary>Enter multiple lines or upload a file</summary>
<label for="lines-${at}">Multi-line value of ${name}</label>
<textarea id="lines-${at}" name="lines-${at}" rows="5" autocomplete="off" autocapitalize="off" spellcheck="false" data-lines="${at}" aria-describedby="clear-${at}"></textarea>
<p class="hint" id="clear-${at}">This field is not masked, so check who can see your screen. Line breaks are saved as LF.</p>
<label for="file-${at}">File that contains ${name} (saved unchanged)</label>
<input id="file-${at}" name="file-${at}" type="file" data-file="${at}">
<fieldset><legend>If the value ends with a line break</legend>
<label><input type="radio" name="end-${at}" value="remove"> Remove it</label>
<label><input type="radio" name="end-${at}" value="keep"> Keep it</label></fieldset>
</details>${expiry}</fieldset>
`;
}

/** Renders the result of the write itself. Later progress appears in the Slack message. */
export function renderOutcome({ state, title, lines }: ValueOutcome): string {
  const mark = { written: '✓', refused: '✗', unknown: '▲' }[state];
  return renderMessage(`${mark} ${title}`, lines, state);
}

const askAgain = 'To get a new link, run the command again.';

const nothingWritten = 'Nothing was written, and your input was discarded.';

/** The texts of all pages without a form. */
export const pageTexts = {
  usedUp: `This link no longer works. ${askAgain}`,
  unverifiable: (requestId: string): ValueOutcome => ({
    state: 'unknown',
    title: 'Can’t tell whether the value was written',
    lines: [
      `An internal error occurred. For details, search the Chatelaine log for request ID ${requestId}.`,
      `Run ${commandExample('secret status')} before you enter the value again.`,
    ],
  }),
  pages: {
    nothing: {
      title: 'Page not found',
      lines: ['To enter a value, open the one-time link that Chatelaine sent you.'],
    },
    unknown: {
      title: 'This link is not valid',
      lines: ['The link may be incomplete or expired. Nothing was written.', askAgain],
    },
    used: {
      title: 'This link has already been used',
      lines: [
        'Each link works only once. If you used it, the result is shown where you ran the command.',
        'If you didn’t use it, someone else had the link. Rotate the secret, or set the value again.',
      ],
    },
    expired: {
      title: 'This link has expired',
      lines: ['Links expire after ten minutes. Nothing was written.', askAgain],
    },
    many: {
      title: 'Too many invalid links',
      lines: ['Check your link, and try again in a minute. Nothing was written.'],
    },
    elsewhere: {
      title: 'This form was submitted from another site',
      lines: [nothingWritten, 'Open the one-time link, and submit the form there.'],
    },
    broken: {
      title: 'Couldn’t read the form',
      lines: [nothingWritten, 'Open the link, and enter the value again.'],
    },
    large: {
      title: 'The values are too large',
      lines: [nothingWritten, 'The limit is 256 KiB per value, and 1 MiB in total.'],
    },
    busy: {
      title: 'The server is busy',
      lines: [nothingWritten, 'Try again in a minute. The link still works.'],
    },
    away: {
      title: 'Can’t check this link right now',
      lines: ['The Kubernetes API server isn’t responding.', nothingWritten, 'Try again in a minute.'],
    },
    unsupported: {
      title: 'This bot pod doesn’t support this link',
      lines: [
        'This link was created by a different version of Chatelaine. An upgrade may be in progress.',
        nothingWritten,
        'Try again in a minute. The link still works.',
      ],
    },
    unspent: {
      title: 'Couldn’t mark the link as used',
      lines: [
        'The Kubernetes API server isn’t responding.',
        nothingWritten,
        `Try again in a minute. If the page then says that the link has been used, it was used by this attempt. ${askAgain}`,
      ],
    },
    failed: {
      title: 'Internal error',
      lines: [`Run ${commandExample('secret status')} before you enter the value again.`],
    },
  },
} as const;

/** Renders a page that has only a message. */
export function renderMessage(title: string, lines: readonly string[], kind: string): string {
  return renderDocument(
    title,
    html`<p class="who">Chatelaine</p>
<div class="box ${kind}" role="alert" tabindex="-1" data-focus><h1>${title}</h1>
${lines.map(
  (line) => html`<p>${line}</p>
`,
)}</div>`,
  );
}
