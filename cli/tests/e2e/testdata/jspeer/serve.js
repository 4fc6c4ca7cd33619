// Shares files, and creates their signed manifests.
import { open, readdir, stat } from 'node:fs/promises'
import { basename, join, relative } from 'node:path'
import { writeListing } from './formats.js'
import { GROUP, groupCount, groupValue, merge } from './tree.js'

export class Shares {
  contents = new Map() // by ID: {size, outboard, read(from, to)}
  list = [] // {manifest, envelope}

  constructor (identity) { this.identity = identity }

  /** Shares a file or directory in place. */
  async add (path) {
    const now = Date.now()
    const time = ms => new Date(ms).toISOString().replace(/\.\d+/, '')
    const kind = (await stat(path)).isDirectory() ? 'dir' : 'file'
    const { id, size } = kind === 'dir' ? await this.#directory(path) : await this.#file(path)
    const manifest = {
      v: 1, name: basename(path).normalize('NFC'), id, kind, size,
      publisher: this.identity.id, seq: now, issued: time(now), expires: time(now + 30 * 24 * 3600 * 1000)
    }
    this.list.push({ manifest, envelope: this.identity.seal('manifest', manifest) })
    return manifest
  }

  async #content (size, read) {
    const outboard = []
    for (let i = 0, count = groupCount(size); i < count; i++) {
      outboard.push(groupValue(await read(i * GROUP, Math.min(size, (i + 1) * GROUP)), i, count))
    }
    const id = 'b3:' + merge(outboard).toString('hex')
    this.contents.set(id, { size, outboard, read })
    return { id, size }
  }

  async #file (path) {
    return this.#content((await stat(path)).size, async (from, to) => {
      await using file = await open(path)
      const { buffer, bytesRead } = await file.read(Buffer.alloc(to - from), 0, to - from, from)
      return buffer.subarray(0, bytesRead)
    })
  }

  async #directory (path) {
    const entries = []
    let size = 0
    for (const e of await readdir(path, { recursive: true, withFileTypes: true })) {
      const full = join(e.parentPath, e.name)
      const entry = { path: relative(path, full).normalize('NFC') }
      if (e.isFile()) {
        const { mode } = await stat(full)
        Object.assign(entry, { kind: 'file', ...await this.#file(full), x: mode & 0o100 ? true : undefined })
        size += entry.size
      } else if (e.isDirectory() && (await readdir(full)).length === 0) {
        entry.kind = 'dir'
      } else {
        continue
      }
      entries.push(entry)
    }
    const listing = writeListing(entries)
    return { id: (await this.#content(listing.length, (from, to) => listing.subarray(from, to))).id, size }
  }
}
