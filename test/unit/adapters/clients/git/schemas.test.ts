import { createHmac } from 'node:crypto';
import { createRequire } from 'node:module';
import type { components } from '@octokit/openapi-types';
import { describe, expect, test } from 'vitest';
import type { z } from 'zod';
import type * as githubApp from '../../../../../src/adapters/clients/git/github/app.ts';
import type * as github from '../../../../../src/adapters/clients/git/github/github.ts';
import type * as protection from '../../../../../src/adapters/clients/git/github/protection.ts';
import type * as githubToken from '../../../../../src/adapters/clients/git/github/token.ts';
import * as schemas from '../../../../../src/adapters/clients/git/schemas.ts';
import type { Hook } from '../../../../../src/adapters/clients/git/webhook-doctor.ts';
import { createWebhookReceiver } from '../../../../../src/adapters/clients/git/webhooks.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { RepositoryName } from '../../../../../src/core/names/git.ts';

type Answers = components['schemas'];

/**
 * Pairs a parser with its input type from GitHub's API description, so that the compiler rejects a
 * parser that is too strict. If the description allows more than GitHub really returns, the
 * difference is added.
 */
type Takes<Parser extends z.ZodType, Answer extends z.input<Parser>> = readonly [Parser, Answer];

export type Taken = [
  Takes<typeof schemas.Account, Answers['private-user'] | Answers['public-user']>,
  Takes<typeof schemas.Comment, Answers['issue-comment']>,
  Takes<typeof schemas.Entries, Answers['content-directory']>,
  Takes<typeof schemas.File, Answers['content-file']>,
  Takes<
    typeof schemas.Pull,
    Answers['pull-request'] | (Answers['pull-request-simple'] & { state: 'open' | 'closed' })
  >,
  Takes<typeof schemas.Repository, Answers['full-repository']>,
  Takes<typeof schemas.Review, Answers['pull-request-review'] & { id: number }>,
  Takes<typeof schemas.Sha, Answers['git-commit']>,
  Takes<typeof schemas.Status, Answers['status']>,
  Takes<typeof schemas.Tree, Answers['git-tree']>,
  Takes<typeof githubApp.App, NonNullable<Answers['integration']> & { slug: string }>,
  Takes<typeof protection.Branch, Answers['branch-with-protection']>,
  Takes<typeof github.Commit, Answers['git-commit']>,
  Takes<typeof github.Comparison, Answers['commit-comparison']>,
  Takes<typeof githubToken.Owner, Answers['public-user']>,
  Takes<typeof github.Ref, Answers['git-ref']>,
  Takes<
    typeof protection.Rule,
    Extract<Answers['repository-rule-detailed'], { type: 'required_status_checks' }>
  >,
  Takes<typeof githubApp.Token, Answers['installation-token']>,
  Takes<typeof github.Tree, Answers['git-tree']>,
  Takes<typeof Hook, Answers['hook']>,
];

interface Delivered {
  readonly repository?: { readonly full_name: string };
  readonly pull_request?: { readonly number: number };
  readonly review?: unknown;
  readonly comment?: unknown;
}

const require = createRequire(import.meta.url);

/** Real GitHub webhook deliveries, which contain the same objects as API responses. */
const events = require('@octokit/webhooks-examples') as readonly {
  readonly name: string;
  readonly examples: readonly Delivered[];
}[];

describe('GitHub example payloads', () => {
  const examplesOf = (event: string) => events.find(({ name }) => name === event)?.examples ?? [];

  test.each<readonly [string, z.ZodType, readonly unknown[]]>([
    ['a pull request', schemas.Pull, examplesOf('pull_request').map((each) => each.pull_request)],
    ['a review', schemas.Review, examplesOf('pull_request_review').map((each) => each.review)],
    ['a comment', schemas.Comment, examplesOf('issue_comment').map((each) => each.comment)],
    ['a repository', schemas.Repository, examplesOf('pull_request').map((each) => each.repository)],
  ])('for %s are parsed', (_what, parser, answers) => {
    expect(answers.length).toBeGreaterThan(3);
    for (const answer of answers) expect(parser.safeParse(answer).error).toBeUndefined();
  });

  test('for webhook deliveries are accepted, and pull request events trigger a check', () => {
    const secret = 'a webhook secret of the test';
    const repository = RepositoryName.parse('Codertocat/Hello-World');
    const looked: number[] = [];
    const receiver = createWebhookReceiver({
      host: 'github',
      repository,
      secret: () => secret,
      clock: systemClock,
      log: silentLog,
      onProposal: (number) => void looked.push(number),
    });
    const all = events.flatMap(({ name, examples }) => examples.map((body) => ({ name, body })));
    const results = all.map(({ name, body }, index) => {
      const bytes = Buffer.from(JSON.stringify(body));
      const headers = {
        'x-hub-signature-256': `sha256=${createHmac('sha256', secret).update(bytes).digest('hex')}`,
        'x-github-delivery': `72d3162e-${index}`,
        'x-github-event': name,
      };
      return `${name}: ${receiver.receive(headers, bytes)}`;
    });
    expect(results.filter((each) => !each.endsWith(': taken'))).toEqual([]);
    const ours = all.filter(({ body }) => body.repository?.full_name === repository);
    expect(looked.length).toBeGreaterThan(10);
    expect(looked).toEqual(ours.flatMap(({ body }) => body.pull_request?.number ?? []));
  });
});
