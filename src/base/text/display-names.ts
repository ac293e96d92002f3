/** The names under which the reader knows paths: the operand for a temporary copy, or the end of a long path. */
import { join } from 'node:path';
import { argument } from './shell.ts';

/** A path in a text, under its display name. */
export interface NamedPath {
  name: string;
  /** Whether it was a quoted word of a command. */
  isWord: boolean;
}

export class DisplayNames {
  /** The names by their path, as it is and as it stands between quotes. */
  readonly #names = new Map<string, string>();
  /** The lengths of those keys, which are few, the greatest first. */
  #lengths: number[] = [];
  /** Text that all paths begin with. */
  #prefix = '';

  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  /**
   * Registers `name` as the display name of `path`, including the paths below it. If `path` contains a space, it is
   * always quoted in a shell command, and the quotes mark the places where `name` may need quoting too.
   */
  add(path: string, name: string): void {
    const shown = this.nameOf(name);
    if (this.isEmpty) this.#prefix = path.split("'", 1)[0]!;
    while (!path.startsWith(this.#prefix)) this.#prefix = this.#prefix.slice(0, -1);
    for (const form of [path, argument(path).replace(/^'(.*)'$/s, '$1')]) {
      this.#names.set(form, shown);
      if (!this.#lengths.includes(form.length))
        this.#lengths = [...this.#lengths, form.length].sort((a, b) => b - a);
    }
  }

  /** Returns the display name of a path, which is the path itself unless it lies in a registered one. */
  nameOf(path: string): string {
    const known = this.#findAt(path, 0);
    return known === undefined ? path : this.#nameBelow(known, path.slice(known.length));
  }

  /** Splits a text into the registered paths and the words between them. */
  split(text: string): Array<string | NamedPath> {
    if (this.isEmpty) return [text];
    const parts: Array<string | NamedPath> = [];
    let done = 0;
    let at = text.indexOf(this.#prefix);
    while (at >= 0 && at < text.length) {
      const path = this.#findAt(text, at);
      if (path !== undefined) {
        const rest = text.slice(at + path.length);
        const quoted = text[at - 1] === "'" ? /^(?:\/[^']*)?(?=')/.exec(rest)?.[0] : undefined;
        const isWord = quoted !== undefined && argument(path) !== path;
        const below = isWord ? quoted : rest.startsWith('/') ? '/' : '';
        const quoteLength = isWord ? 1 : 0;
        parts.push(text.slice(done, at - quoteLength), { name: this.#nameBelow(path, below), isWord });
        done = at + path.length + below.length + quoteLength;
      }
      at = text.indexOf(this.#prefix, Math.max(done, at + 1));
    }
    return [...parts, text.slice(done)];
  }

  /** Returns the longest registered path that begins at a position. */
  #findAt(text: string, at: number): string | undefined {
    return this.#lengths.map((length) => text.slice(at, at + length)).find((path) => this.#names.has(path));
  }

  #nameBelow(path: string, below: string): string {
    const name = this.#names.get(path)!;
    if (!below.startsWith('/')) return name + below;
    // A path is normalized, as it is for the files of a plain directory.
    const directory = name.includes('://') ? name.replace(/\/?$/, '/') : join(name, 'x').slice(0, -1);
    return directory + below.slice(1);
  }
}
