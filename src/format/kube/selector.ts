/** Label selectors, as `kubectl -l` takes them (k8s.io/apimachinery, package `labels`). */
import { UsageError } from '../../errors.ts';
import type { JsonObject } from '../proto/json-ids.ts';
import { membersOf } from './members.ts';

const KEY = String.raw`[\w./-]+`;
const VALUES = String.raw`[\w. ,-]*`;
/** A comma outside of parentheses. */
const SEPARATOR = /,(?![^(]*\))/;

type Test = (label: string | undefined, values: readonly string[]) => boolean;

const isAmong: Test = (label, values) => label !== undefined && values.includes(label);

const integerOf = (text = ''): number => (/^-?\d+$/.test(text) ? Number(text) : Number.NaN);

/** Each pattern captures the key, and then the values. */
const FORMS: ReadonlyArray<readonly [RegExp, Test]> = [
  [new RegExp(`^(${KEY})$`), (label) => label !== undefined],
  [new RegExp(`^! *(${KEY})$`), (label) => label === undefined],
  [new RegExp(`^(${KEY}) *==? *([\\w.-]*)$`), isAmong],
  [new RegExp(`^(${KEY}) *!= *([\\w.-]*)$`), (label, values) => !isAmong(label, values)],
  [new RegExp(`^(${KEY}) *> *(\\d+)$`), (label, [limit]) => integerOf(label) > integerOf(limit)],
  [new RegExp(`^(${KEY}) *< *(\\d+)$`), (label, [limit]) => integerOf(label) < integerOf(limit)],
  [new RegExp(`^(${KEY}) +in *\\((${VALUES})\\)$`), isAmong],
  [new RegExp(`^(${KEY}) +notin *\\((${VALUES})\\)$`), (label, values) => !isAmong(label, values)],
];

/** Returns a function that tells whether an object matches all requirements. Throws `usage` for any other text. */
export function parseSelector(text: string): (object: JsonObject) => boolean {
  const requirements = (text.trim() === '' ? [] : text.split(SEPARATOR)).map((part) => {
    const [pattern, test] = FORMS.find(([one]) => one.test(part.trim())) ?? [];
    if (!pattern || !test)
      throw new UsageError('usage', `${JSON.stringify(part)} is not a label selector`, {
        hint: 'write app=web, app!=web, app, !app, "app in (a,b)" or "app notin (a,b)"',
      });
    const [, key = '', list = ''] = pattern.exec(part.trim())!;
    const values = list.split(',').map((value) => value.trim());
    return (labels: JsonObject): boolean =>
      test(Object.hasOwn(labels, key) ? (labels[key] as string) : undefined, values);
  });
  return (object) => requirements.every((isMet) => isMet(membersOf(membersOf(object['metadata'])['labels'])));
}
