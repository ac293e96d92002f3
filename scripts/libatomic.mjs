// Frees an executable of Node.js 26 from libatomic, which many hosts lack. Node takes one function from it, and calls
// that only for 8 bytes. patchelf can drop a library, but cannot define a symbol, so this script edits the ELF tables.
import assert from 'node:assert/strict';

const LIBRARY = 'libatomic.so.1';
const SYMBOL = '__atomic_compare_exchange';

const words = (...instructions) => Buffer.from(Uint32Array.from(instructions).buffer);

/** `bool f(size, *target, *expected, *desired, …)` with sequential consistency. It traps for any size but 8. */
const COMPARE_EXCHANGE = {
  x64: Buffer.from(
    [
      '4883ff08', // cmp rdi, 8
      '7512', // jne trap
      '488b02', // mov rax, [rdx]
      '488b09', // mov rcx, [rcx]
      'f0480fb10e', // lock cmpxchg [rsi], rcx
      '488902', // mov [rdx], rax
      '0f94c0', // sete al
      'c3', // ret
      '0f0b', // trap: ud2
    ].join(''),
    'hex',
  ),
  arm64: words(
    0xf100201f, // cmp x0, 8
    0x54000181, // b.ne trap
    0xf9400044, // ldr x4, [x2]
    0xf9400065, // ldr x5, [x3]
    0xc85ffc26, // retry: ldaxr x6, [x1]
    0xeb0400df, // cmp x6, x4
    0x54000061, // b.ne done
    0xc807fc25, // stlxr w7, x5, [x1]
    0x35ffff87, // cbnz w7, retry
    0xd5033bbf, // done: dmb ish
    0x1a9f17e0, // cset w0, eq
    0xf9000046, // str x6, [x2]
    0xd65f03c0, // ret
    0xd4200000, // trap: brk 0
  ),
};

// Sizes, offsets and constants of 64-bit ELF, with the names of elf.h.
const HEADER = { phoff: 32, shoff: 40, phnum: 56, shnum: 60 };
const PHDR = { size: 56, type: 0, flags: 4, offset: 8, vaddr: 16, filesz: 32, memsz: 40 };
const SHDR = { size: 64, type: 4, flags: 8, offset: 24, length: 32, link: 40, info: 44 };
const DYN = { size: 16, tag: 0, value: 8 };
const SYM = { size: 24, name: 0, other: 5, shndx: 6, value: 8 };
const VERNEED = { count: 2, file: 4, aux: 8, next: 12 };
const VERNAUX = { other: 6 };
const SHT = { dynamic: 6, dynsym: 11, verneed: 0x6ffffffe, versym: 0x6fffffff };
const DT = { needed: 1, verneednum: 0x6fffffff };
const PT_LOAD = 1;
const PF_X = 1;
const SHF_EXECINSTR = 4;
const STV_HIDDEN = 2;
const VER_NDX_GLOBAL = 1;
const PAGE_SIZE = 4096;

const read64 = (bytes, at) => Number(bytes.readBigUInt64LE(at));
const write64 = (bytes, at, value) => bytes.writeBigUInt64LE(BigInt(value), at);

/** Returns views of the rows of a table. */
function rowsOf(bytes, rowSize, count = bytes.length / rowSize) {
  return Array.from({ length: count }, (_, i) => bytes.subarray(i * rowSize, (i + 1) * rowSize));
}

/** Returns the tables of the file as views. */
function readTables(file) {
  const headers = (offset, count, { size }) =>
    rowsOf(file.subarray(read64(file, offset)), size, file.readUInt16LE(count));
  const sections = headers(HEADER.shoff, HEADER.shnum, SHDR);
  const find = (type) => sections.find((section) => section.readUInt32LE(SHDR.type) === type);
  const content = (section) =>
    file.subarray(read64(section, SHDR.offset)).subarray(0, read64(section, SHDR.length));
  const strings = content(sections[find(SHT.dynsym).readUInt32LE(SHDR.link)]);
  return {
    segments: headers(HEADER.phoff, HEADER.phnum, PHDR),
    sections,
    dynamic: content(find(SHT.dynamic)),
    symbols: rowsOf(content(find(SHT.dynsym)), SYM.size),
    versions: rowsOf(content(find(SHT.versym)), 2),
    needsHeader: find(SHT.verneed),
    needs: content(find(SHT.verneed)),
    stringAt: (at) => strings.toString('latin1', at, strings.indexOf(0, at)),
  };
}

/** Appends code to the executable segment, within its last page. Returns the address. */
function appendCode(file, { segments }, code) {
  const loaded = segments.filter((segment) => segment.readUInt32LE(PHDR.type) === PT_LOAD);
  const text = loaded.find((segment) => segment.readUInt32LE(PHDR.flags) & PF_X);
  const [offset, size] = [read64(text, PHDR.offset), read64(text, PHDR.filesz)];
  const start = Math.ceil(size / 16) * 16;
  const nextOffsets = loaded.map((segment) => read64(segment, PHDR.offset)).filter((at) => at > offset);
  const limit = Math.min(Math.ceil((offset + size) / PAGE_SIZE) * PAGE_SIZE, ...nextOffsets);
  assert.ok(offset + start + code.length <= limit, 'there is no room behind the code');
  code.copy(file, offset + start);
  for (const field of [PHDR.filesz, PHDR.memsz]) write64(text, field, start + code.length);
  return read64(text, PHDR.vaddr) + start;
}

/** Removes the library from the list of required versions. Returns the index of its one version. */
function removeVersionNeed({ needs, needsHeader, dynamic, stringAt }) {
  const starts = [0];
  for (let step; (step = needs.readUInt32LE(starts.at(-1) + VERNEED.next)) > 0;)
    starts.push(starts.at(-1) + step);
  const index = starts.findIndex((at) => stringAt(needs.readUInt32LE(at + VERNEED.file)) === LIBRARY);
  const [previous, own, next] = [starts[index - 1], starts[index], starts[index + 1]];
  assert.equal(needs.readUInt16LE(own + VERNEED.count), 1, `Node needs several versions of ${LIBRARY}`);
  const version = needs.readUInt16LE(own + needs.readUInt32LE(own + VERNEED.aux) + VERNAUX.other);
  if (previous === undefined) {
    // The table must keep its start, so the second row moves there. Its offsets are relative to the row.
    needs.copy(needs, own, next, next + 16);
    for (const field of [VERNEED.aux, VERNEED.next])
      needs.writeUInt32LE(needs.readUInt32LE(field) + next, field);
  } else {
    needs.writeUInt32LE(next === undefined ? 0 : next - previous, previous + VERNEED.next);
  }
  needsHeader.writeUInt32LE(starts.length - 1, SHDR.info);
  const count = rowsOf(dynamic, DYN.size).find((row) => read64(row, DYN.tag) === DT.verneednum);
  write64(count, DYN.value, starts.length - 1);
  return version;
}

/** Removes the library from those that the loader opens. */
function removeNeeded({ dynamic, stringAt }) {
  const index = rowsOf(dynamic, DYN.size).findIndex(
    (row) => read64(row, DYN.tag) === DT.needed && stringAt(read64(row, DYN.value)) === LIBRARY,
  );
  assert.ok(index >= 0, `Node no longer needs ${LIBRARY}; delete this script`);
  dynamic.copyWithin(index * DYN.size, (index + 1) * DYN.size);
}

/** Edits the bytes of the executable, and returns them. Throws if Node needs anything else from the library. */
export function removeLibatomic(file, arch) {
  const tables = readTables(file);
  const { symbols, versions, sections, stringAt } = tables;
  removeNeeded(tables);
  const version = removeVersionNeed(tables);
  const indexes = [...versions.keys()].filter((index) => versions[index].readUInt16LE() === version);
  const names = indexes.map((index) => stringAt(symbols[index].readUInt32LE(SYM.name)));
  assert.deepEqual(names, [SYMBOL], `Node needs other symbols of ${LIBRARY}`);

  // The loader binds a hidden symbol to its own value, without a lookup.
  const symbol = symbols[indexes[0]];
  write64(symbol, SYM.value, appendCode(file, tables, COMPARE_EXCHANGE[arch]));
  const codeSection = sections.findLastIndex((section) => read64(section, SHDR.flags) & SHF_EXECINSTR);
  symbol.writeUInt16LE(codeSection, SYM.shndx);
  symbol.writeUInt8(STV_HIDDEN, SYM.other);
  versions[indexes[0]].writeUInt16LE(VER_NDX_GLOBAL);
  return file;
}
