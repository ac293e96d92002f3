/** Replaces temporary paths with the paths that the user gave (display names) in results, errors and log lines. */
import { join } from 'node:path';
import { argument } from './shell.ts';
import { attachedSteps, type Step, STEPS, withSteps } from './step.ts';

interface Entry {
  path: string;
  name: string;
  /** Position among the entries. */
  order: number;
}

export class DisplayNames {
  /** The entries by their path, as it is and as it stands between quotes. */
  readonly #names = new Map<string, Entry>();
  /** The lengths of those keys, which are few. */
  readonly #lengths = new Set<number>();
  /** Text that all paths begin with. */
  #prefix = '';

  /**
   * Registers `name` as the display name of `path`, including the paths below it. If `path` contains a space, it is
   * always quoted in a shell command, and the quotes mark the places where `name` may need quoting too.
   */
  add(path: string, name: string): void {
    const shown = this.#text(name);
    if (this.#names.size === 0) this.#prefix = path.split("'", 1)[0]!;
    while (!path.startsWith(this.#prefix)) this.#prefix = this.#prefix.slice(0, -1);
    const entry = { path, name: shown, order: this.#names.get(path)?.order ?? this.#names.size };
    for (const form of [path, argument(path).replace(/^'(.*)'$/s, '$1')]) {
      this.#names.set(form, entry);
      this.#lengths.add(form.length);
    }
  }

  /** Returns the entries whose path is in a text, the oldest first. */
  #findIn(text: string): Entry[] {
    const found = new Set<Entry>();
    const prefix = this.#prefix;
    for (let at = text.indexOf(prefix); at >= 0 && at < text.length; at = text.indexOf(prefix, at + 1))
      for (const length of this.#lengths) {
        const entry = this.#names.get(text.slice(at, at + length));
        if (entry) found.add(entry);
      }
    return [...found].sort((a, b) => a.order - b.order);
  }

  /**
   * Returns `value` with temporary paths replaced by display names. Strings, arrays and plain objects are copied, and
   * errors are modified in place. For a promise, this applies to its result or error; for a callback, to its arguments.
   */
  withDisplayPaths<T>(value: T): T {
    const replace = (item: unknown): unknown => (this.#names.size === 0 ? item : this.#copy(item, new Map()));
    if (value instanceof Promise) return value.then(replace, (error) => Promise.reject(replace(error))) as T;
    if (typeof value === 'function') return ((...values: unknown[]) => value(...values.map(replace))) as T;
    return replace(value) as T;
  }

  /**
   * Copies `value` recursively and replaces the paths in it. `copies` records the objects already copied, so that an
   * object referenced twice is copied only once.
   */
  #copy(value: unknown, copies: Map<object, unknown>): unknown {
    if (typeof value === 'string') return this.#text(value);
    if (typeof value !== 'object' || value === null) return value;
    if (copies.has(value)) return copies.get(value);
    const isError = value instanceof Error;
    if (!isError && !Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) return value;
    const copy = (isError ? value : Array.isArray(value) ? [...value] : { ...value }) as Record<
      string,
      unknown
    >;
    copies.set(value, copy);
    if (isError) value.message = this.#text(value.message);
    for (const [key, field] of Object.entries(value)) copy[key] = this.#copy(field, copies);
    if (STEPS in value) withSteps(copy, this.#copy(attachedSteps(value), copies) as Step[]);
    return copy;
  }

  #text(text: string): string {
    for (const { path, name } of this.#findIn(text)) {
      const quoted = argument(path);
      // A path is normalized, as it is for the files of a plain directory.
      const directory = name.includes('://') ? name.replace(/\/?$/, '/') : join(name, 'x').slice(0, -1);
      if (quoted === path) {
        text = text.replaceAll(`${path}/`, () => directory).replaceAll(path, () => name);
        continue;
      }
      const [before = '', ...below] = text.split(`${quoted.slice(0, -1)}/`);
      const requoted = below.map((rest) =>
        rest.replace(/^([^']*)'/, (_, inner: string) => argument(directory + inner)),
      );
      text = [before, ...requoted]
        .join('')
        .replaceAll(quoted, () => argument(name))
        .replaceAll(`${path}/`, () => directory)
        .replaceAll(path, () => name);
    }
    return text;
  }
}
