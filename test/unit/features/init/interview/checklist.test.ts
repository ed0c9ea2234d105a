import { expect, test } from 'vitest';
import { askChecklist } from '../../../../../src/features/init/interview/checklist.ts';

const check = { heading: 'Checks', label: 'a', startsTicked: true, evidence: 'the evidence' };

const rows = [
  check,
  { heading: 'Issuers', label: 'b', needs: check },
  { heading: 'Issuers', label: 'c', isEditable: true },
];

async function type(lines: string[], all = rows) {
  const said: string[] = [];
  const ask = async (question) => {
    const { answer, problem } = question.read(lines.shift() ?? expect.fail(said.join('\n')));
    if (problem !== undefined) said.push(problem);
    return answer ?? ask(question);
  };
  const { ticked } = await askChecklist({ ask, say: (...more) => said.push(...more) }, all);
  return { labels: [...ticked].map(({ label }) => label).join(''), said };
}

test.each([
  [[''], 'a'],
  [['e3', ''], 'ac'],
  [['e2', ''], 'a'],
  [['2-3', ''], 'abc'],
  [['3, -1', ''], 'c'],
  [['y'], 'a'],
  [['2,3,', 'Yes'], 'abc'],
  [['2-3', '-1,2', ''], 'c'],
  [['-1 3', ''], 'c'],
  [['?2,3', ''], 'a'],
  [['1-3', '-2-3', '?', '?2', ''], 'a'],
])('%j ticks %s', async (lines, labels) => {
  expect((await type(lines)).labels).toBe(labels);
});

test.each(['0', '2 4', '3-2', '2 - 3', 'no', ',', '2-99999999999'])('%s changes nothing', async (line) => {
  const { labels, said } = await type([line, '']);
  expect(labels).toBe('a');
  expect(said.at(-1)).toContain('within 1-3');
});

test('a row can’t be accepted without the one that it needs', async () => {
  expect((await type(['-1 2', '', '1', ''])).said).toContainEqual(expect.stringMatching(/^2 needs 1/));
});

test('evidence is shown on request', async () => {
  expect((await type(['?1', ''])).said.filter((each) => each.includes('the evidence'))).toHaveLength(1);
});

test('a long group repeats its heading on every screen', async () => {
  const many = Array.from({ length: 50 }, () => ({ ...check }));
  expect((await type([''], many)).said.filter((each) => each === 'Checks')).toHaveLength(3);
});
