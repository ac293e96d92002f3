/** Reads a file on a failing disk. Sectors that fail with EIO read as zeros, so readers treat them as damaged data. */
import { ToolError } from '../../errors.ts';
import type { Source } from './source.ts';

/** Unit in which the page cache reads from the disk, and therefore in which reads fail. */
export const READ_UNIT = 4096;

/** The unreadable sectors of one file. A sector that has failed is not read again. */
export class BadSectors {
  /** Whether a new failure is accepted. Clear it before reading data again that was checked earlier. */
  isLenient = true;
  readonly #sectors = new Set<number>();

  get count(): number {
    return this.#sectors.size;
  }

  /** Returns whether a byte range includes a sector that has failed. */
  overlaps(offset: number, size: number): boolean {
    if (this.#sectors.size === 0) return false;
    for (let sector = Math.floor(offset / READ_UNIT); sector * READ_UNIT < offset + size; sector++)
      if (this.#sectors.has(sector)) return true;
    return false;
  }

  /** Returns a lenient view of `source`. Closing the view closes `source`. */
  wrap(source: Source): Source {
    return {
      name: source.name,
      size: source.size,
      readInto: (offset, into) => {
        if (this.overlaps(offset, into.length) || !this.#tryRead(source, offset, into))
          this.#readBySector(source, offset, into);
      },
      readAhead: () => source.readAhead?.(),
      close: () => source.close(),
    };
  }

  #readBySector(source: Source, offset: number, into: Uint8Array): void {
    for (let done = 0; done < into.length;) {
      const sector = Math.floor((offset + done) / READ_UNIT);
      const part = into.subarray(done, (sector + 1) * READ_UNIT - offset);
      if (this.#sectors.has(sector) || !this.#tryRead(source, offset + done, part)) {
        this.#sectors.add(sector);
        part.fill(0);
      }
      done += part.length;
    }
  }

  #tryRead(source: Source, offset: number, into: Uint8Array): boolean {
    try {
      source.readInto(offset, into);
      return true;
    } catch (error) {
      const cause =
        error instanceof ToolError ? (error.cause as NodeJS.ErrnoException | undefined) : undefined;
      if (cause?.code === 'EIO' && this.isLenient) return false;
      throw error;
    }
  }
}
