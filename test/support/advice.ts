/** The advice of a check as one line, for tests that match or run it. */
import { stepText } from '../../src/base/text/step.ts';
import { type Advice, adviceSteps } from '../../src/check/advice.ts';

export const adviceText = (advice: Advice): string => adviceSteps(advice).map(stepText).join('; ');
