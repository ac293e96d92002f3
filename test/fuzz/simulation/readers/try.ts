/** Runs one try of the readers: it draws a question, asks it, and judges the answer. */
import { join } from 'node:path';
import { ToolError } from '../../../../src/errors.ts';
import type { Random } from '../../../support/mutate.ts';
import type { Moment } from '../cluster.ts';
import { describeInput, type Input } from '../files.ts';
import { judgeReading } from './judge.ts';
import { drawQuestion, type Question } from './question.ts';
import { holdsAnswer, isSound } from './reach.ts';
import { type Reading, runReader } from './reading.ts';

const SHOWN_LINES_MAX = 5;
const SHOWN_LENGTH_MAX = 100;

export async function tryReader(random: Random, moment: Moment, folder: string) {
  const question = drawQuestion(random, moment);
  const reading = await runReader(join(folder, 'in'), question);
  const fault = await judgeReading(reading, { question, moment, folder });
  const { subject, folder: stored, ...choices } = question;
  const drawn = [
    { inputs: [subject], choices },
    ...stored.map(({ backup, ...naming }) => ({ inputs: [backup], choices: naming })),
  ];
  const describe = (): string[] => describeReading(question, reading);
  return {
    outcome: reading.outcome,
    group: groupOf(question),
    faults: fault ? [fault] : [],
    drawn,
    describe,
  };
}

function groupOf(question: Question): string {
  if (!isSound(question)) return 'damaged inputs, or several histories';
  return `sound inputs of one history that ${holdsAnswer(question) ? 'hold' : 'do not prove'} the answer`;
}

function describeDated(input: Input): string {
  const { last, taken, served } = input;
  const time = new Date(taken?.timeMs ?? last.timeMs).toISOString();
  const applied = served ? `, served entry ${served.index}` : '';
  return `${time}, compacted at ${last.state.compactRevision}${applied}: ${describeInput(input)}`;
}

function describeReading({ subject, folder }: Question, reading: Reading): string[] {
  const { outcome, answer, error, messages, commandLine } = reading;
  const reason =
    error instanceof ToolError ? `${error.code}: ${error.message}` : (error as Error | undefined)?.stack;
  return [
    commandLine,
    `  input: ${describeDated(subject)}`,
    ...folder.map(
      ({ backup, isNamed }, i) => `  ${isNamed ? 'named' : 'night'}-${i}: ${describeDated(backup)}`,
    ),
    `  => ${outcome}: ${reason ?? `${answer!.lines.length} items`}`,
    ...messages.map((message) => `  ${message}`),
    ...(answer?.lines ?? [])
      .slice(0, SHOWN_LINES_MAX)
      .map((line) => `  | ${line.slice(0, SHOWN_LENGTH_MAX)}`),
  ];
}
