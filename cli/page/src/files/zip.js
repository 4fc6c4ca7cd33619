// Writes .zip files without compression, whose size is known before. Files and archives above
// 4 GiB use zip64. Each file is followed by its checksum, because it is written while it arrives.
// Programs that read from the start, such as those of Java and Android, support this only if the data
// marks its own end. So files are written as deflate blocks (RFC 1951, section 3.2.4).
import { concatBytes, utf8ToBytes } from '@noble/hashes/utils.js'
import { downloadAll } from './data.js'
import { fail } from './errors.js'
import { isName } from './names.js'

const MAX32 = 0xffffffff
const MAX16 = 0xffff
const BLOCK = 2 ** 16 - 1 // bytes of a file in a deflate block without compression
const HEAD = 5 // bytes of its header
const READ = 64 * BLOCK // bytes of an interrupted download that are read again at a time

const table = Int32Array.from({ length: 256 }, (_, n) => {
  for (let bit = 0; bit < 8; bit++) n = n & 1 ? n >>> 1 ^ 0xedb88320 : n >>> 1
  return n
})

/** Returns the CRC-32 of bytes, which continue those with the CRC-32 `crc`. */
export function crc32 (bytes, crc = 0) {
  crc = ~crc
  for (let i = 0; i < bytes.length; i++) crc = crc >>> 8 ^ table[(crc ^ bytes[i]) & 255]
  return ~crc >>> 0
}

// Encodes numbers in little-endian order: [length, value, length, value, …].
function numbers (...fields) {
  const bytes = new Uint8Array(fields.reduce((sum, n, i) => i % 2 ? sum : sum + n, 0))
  const view = new DataView(bytes.buffer)
  for (let i = 0, at = 0; i < fields.length; at += fields[i], i += 2) {
    const [length, value] = [fields[i], fields[i + 1]]
    if (length === 1) view.setUint8(at, value)
    if (length === 2) view.setUint16(at, value, true)
    if (length === 4) view.setUint32(at, value, true)
    if (length === 8) view.setBigUint64(at, BigInt(value), true)
  }
  return bytes
}

class Member {
  crc = 0
  have = 0 // bytes of the file that crc covers

  constructor ({ path, kind, size = 0, id, from, x, time }, at) {
    if (!path.split('/').every(isName)) throw fail('bad-listing', `${JSON.stringify(path)} is not a safe name`)
    const directory = kind === 'dir'
    // Some programs take a letter and a colon for a drive.
    this.name = utf8ToBytes(path.replace(/^([a-z]):/i, '$1_') + (directory ? '/' : ''))
    this.length = directory ? 0 : size + HEAD * Math.max(1, Math.ceil(size / BLOCK)) // in the archive
    this.at = at
    this.directory = directory
    this.size = size
    this.id = id
    this.from = from
    this.x = x
    this.time = time
    this.large = this.length > MAX32
    this.dataAt = at + 30 + this.name.length + 9
    this.dataEnd = this.dataAt + this.length
    this.next = this.dataEnd + (directory ? 0 : this.large ? 24 : 16) // downloadAll uses the name `end`
  }

  /** Returns where the archive continues after the first bytes of the file. */
  placeAfter (bytes) { return this.dataAt + bytes + HEAD * Math.ceil(bytes / BLOCK) }

  /** Returns how many bytes of the file are in the first `have` bytes of the archive. */
  bytesIn (have) {
    const data = Math.max(have - this.dataAt, 0)
    const blocks = Math.floor(data / (HEAD + BLOCK))
    return Math.min(blocks * BLOCK + Math.max(data - blocks * (HEAD + BLOCK) - HEAD, 0), this.size)
  }

  /** Returns the bytes of the file from the position `from` on with the headers of their blocks. */
  blocks (from, bytes) {
    const parts = []
    for (let i = 0; i < bytes.length || this.size === 0 && i === 0;) {
      const at = from + i
      const length = Math.min(BLOCK, this.size - at)
      if (at % BLOCK === 0) parts.push(numbers(1, at + length === this.size ? 1 : 0, 2, length, 2, ~length & MAX16))
      const next = i + BLOCK - at % BLOCK
      parts.push(bytes.subarray(i, next))
      i = next
    }
    return concatBytes(...parts)
  }

  // The fields that both headers share, from the version on.
  #common (large, now, crc, length, size) {
    const time = Math.floor((this.time ?? now) / 1000)
    const date = new Date(Math.max(time * 1000, Date.UTC(1980, 0, 2)))
    this.extra = numbers(2, 0x5455, 2, 5, 1, 1, 4, Math.min(Math.max(time, 0), 2 ** 31 - 1)) // time in UTC
    return numbers(
      2, large ? 45 : 20,
      2, this.directory ? 0x800 : 0x808, // UTF-8, and the checksum follows the data
      2, this.directory ? 0 : 8, // stored, or deflate blocks
      2, date.getHours() << 11 | date.getMinutes() << 5 | date.getSeconds() >> 1,
      2, Math.min(date.getFullYear() - 1980, 127) << 9 | date.getMonth() + 1 << 5 | date.getDate(),
      4, crc, 4, length, 4, size, 2, this.name.length)
  }

  header (now) {
    const common = this.#common(this.large, now, 0, 0, 0)
    return concatBytes(numbers(4, 0x04034b50), common, numbers(2, this.extra.length), this.name, this.extra)
  }

  descriptor () {
    const length = this.large ? 8 : 4
    return numbers(4, 0x08074b50, 4, this.crc, length, this.length, length, this.size)
  }

  get #wide () { return this.length >= MAX32 || this.at >= MAX32 }

  directoryEntry (now) {
    const large = this.#wide
    const common = this.#common(large, now, this.crc, large ? MAX32 : this.length, large ? MAX32 : this.size)
    const extra = large ? numbers(2, 1, 2, 24, 8, this.size, 8, this.length, 8, this.at) : new Uint8Array(0)
    const mode = this.directory ? 0o40755 : this.x ? 0o100755 : 0o100644
    return concatBytes(numbers(4, 0x02014b50, 2, 3 << 8 | 45), common,
      numbers(2, this.extra.length + extra.length, 2, 0, 2, 0, 2, 0, 4, mode * 65536 + (this.directory ? 16 : 0), 4, large ? MAX32 : this.at),
      this.name, this.extra, extra)
  }

  get directoryEntryLength () { return 46 + this.name.length + 9 + (this.#wide ? 28 : 0) }
}

function ending (count, at, size) {
  const large = count >= MAX16 || at >= MAX32 || size >= MAX32
  const record = large
    ? numbers(4, 0x06064b50, 8, 44, 2, 45, 2, 45, 4, 0, 4, 0, 8, count, 8, count, 8, size, 8, at,
      4, 0x07064b50, 4, 0, 8, at + size, 4, 1)
    : new Uint8Array(0)
  const short = large ? [2, MAX16, 2, MAX16, 4, MAX32, 4, MAX32] : [2, count, 2, count, 4, size, 4, at]
  return concatBytes(record, numbers(4, 0x06054b50, 2, 0, 2, 0, ...short, 2, 0))
}

/**
 * Plans a .zip file with entries {path, kind, id, size, x, time}. The result has its exact size, and
 * write(remote, sink, { signal, onProgress }), which downloads the files into it. If the sink has a
 * part of the same .zip file, write continues after it.
 */
export function zipOf (entries) {
  const members = []
  const paths = new Set()
  let at = 0
  for (const entry of [...entries.filter(e => e.kind === 'dir'), ...entries.filter(e => e.kind !== 'dir')]) {
    const member = new Member({ ...entry, path: unused(entry.path, paths) }, at)
    members.push(member)
    at = member.next
  }
  const length = members.reduce((sum, m) => sum + m.directoryEntryLength, 0)
  const size = at + length + ending(members.length, at, length).length
  return { size, write: (remote, sink, options = {}) => write(remote, sink, members, size, options) }
}

function unused (path, paths) {
  const [, stem, end] = /^(.+?)(\.[^./]*)?$/s.exec(path) ?? [, path]
  let free = path
  for (let n = 2; paths.has(free); n++) free = `${stem} (${n})${end ?? ''}`
  paths.add(free)
  return free
}

async function write (remote, sink, members, size, /** @type {CallOptions} */ { signal, onProgress }) {
  const have = sink.have ?? 0
  const now = sink.time ?? Date.now()
  async function put (at, bytes) {
    if (at < have) [at, bytes] = [have, bytes.subarray(have - at)]
    if (bytes.length === 0) return
    await sink.write(at, bytes)
    onProgress?.(at + bytes.length)
  }

  onProgress?.(have)
  for (const m of members) {
    if (m.directory) await put(m.at, m.header(now))
    else await resume(sink, m, have)
    signal?.throwIfAborted()
  }
  const missing = members.filter(m => !m.directory && m.next > have)
  if (missing[0]?.size > 0 && missing[0].have === missing[0].size) { // only its checksum is missing
    await put(missing[0].dataEnd, missing.shift().descriptor())
  }
  await downloadAll(remote, missing, async (m, from, bytes) => {
    if (from === 0) await put(m.at, m.header(now))
    await put(m.placeAfter(from), m.blocks(from, bytes))
    m.crc = crc32(bytes, m.crc)
    m.have = from + bytes.length
    if (m.have === m.size) await put(m.dataEnd, m.descriptor())
  }, { signal })

  const start = members.at(-1)?.next ?? 0
  let at = start
  for (const m of members) {
    await put(at, m.directoryEntry(now))
    at += m.directoryEntryLength
  }
  await put(at, ending(members.length, start, at - start))
  return size
}

// Computes the checksum of what the sink has of a file, unless this visit has written it.
async function resume (sink, m, have) {
  const done = m.bytesIn(have)
  if (m.have === done) return
  if (m.next <= have) {
    const bytes = await sink.read(m.next - (m.large ? 20 : 12), m.next)
    m.crc = new DataView(bytes.buffer).getUint32(0, true)
  } else {
    m.crc = 0
    for (let from = 0; from < done; from += READ) {
      const blocks = await sink.read(m.placeAfter(from), m.placeAfter(Math.min(from + READ, done)))
      for (let at = HEAD; at < blocks.length; at += BLOCK + HEAD) m.crc = crc32(blocks.subarray(at, at + BLOCK), m.crc)
    }
  }
  m.have = done
}
