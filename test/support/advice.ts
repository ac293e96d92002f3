/** The advice of a check as one line, for tests that match or run it. */
import { stepText } from '../../src/base/text/step.ts';
import { type Advice, adviceSteps } from '../../src/check/advice.ts';

/** Joins a command that needs the one before with `&&`. */
export function adviceText(advice: Advice): string {
  return adviceSteps(advice).map(stepText).join('; ').replace('; then run: ', ' && ');
}
