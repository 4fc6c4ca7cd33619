// Sinks, which save a download piece by piece with little memory. There are three:
//
//   - a file that the user chooses, where the browser allows it (Chromium, in secure contexts)
//   - IndexedDB, which stores Blobs on the disk and also works in insecure contexts. The browser's
//     downloads get one Blob made of them at the end. An interrupted download resumes after a reload.
//   - memory, for small files and where IndexedDB does not work
import { fail } from './errors.js'

const BLOCK = 4 * 2 ** 20 // bytes of a stored Blob
const BLOCK_TIME = 10_000 // milliseconds after which a smaller block is stored, so that a reload loses little
const SMALL = 2 ** 20 // files up to this size need no database
const MEMORY_MAX = 256 * 2 ** 20
const VAGUE = 10 * 2 ** 30 // free bytes that Chromium reports if there are more, or perhaps fewer
const TYPE = 'application/octet-stream'
const KEEP = 7 * 24 * 3600_000 // milliseconds until an interrupted download is deleted
const KEEP_COMPLETE = 3600_000 // the same for a complete one, which the user may save again in another tab

/**
 * Opens the best sink for a file. `key` identifies the download, so that a later visit resumes it.
 * Call it from a click, or the browser does not ask for the file's place. Errors have the code
 * 'no-space', 'too-large' or 'cancelled'.
 */
export async function openSink ({ name, size, key, secure = globalThis.isSecureContext }) {
  if (size <= SMALL) return new MemorySink(name)
  if (secure && globalThis.showSaveFilePicker) {
    const sink = await openFile(name)
    if (sink) return sink
  }
  let problem
  try {
    return await DatabaseSink.open({ name, size, key })
  } catch (err) {
    problem = writeError(err)
    if (problem.code === 'no-space') throw problem
  }
  if (size <= MEMORY_MAX) return new MemorySink(name)
  throw fail('too-large', `this browser can only save files up to ${MEMORY_MAX} bytes: ${problem.message}`)
}

function writeError (err) {
  if (typeof err.code === 'string') return err // ours; those of browsers have a number
  // For a full disk, browsers also have errors of other kinds, which only their texts tell apart.
  const full = err.name === 'QuotaExceededError' || /quota|full disk|no space|write blobs/i.test(err.message)
  return fail(full ? 'no-space' : 'not-saved', err.message)
}

// Hands a Blob to the browser's downloads. The page does not learn whether they save it, or when they
// have read it, so the Blob and its URL stay. Returns the URL.
function startDownload (blob, name) {
  const a = document.createElement('a')
  a.href = URL.createObjectURL(blob)
  a.download = name
  document.body.append(a)
  a.click()
  a.remove()
  return a.href
}

// The browser keeps the memory of a Blob until its garbage collector has run, but Blobs do not make
// it run. A large buffer does, and needs no memory itself as long as nobody writes to it.
let spare
function collectGarbage () {
  try {
    spare = new ArrayBuffer(64 * 2 ** 20)
  } catch {
    spare = undefined // too large for this device
  }
}

/** Returns undefined if the browser does not show its dialog, for example after a reload. */
async function openFile (name) {
  try {
    const handle = await globalThis.showSaveFilePicker({ suggestedName: name })
    return new FileSink(handle, await handle.createWritable())
  } catch (err) {
    if (err.name === 'AbortError') throw fail('cancelled', err.message)
  }
}

/**
 * A sink collects what is written in blocks, because each Blob, and each write to a file, is a
 * message to another process. Subclasses save the blocks.
 */
class Sink {
  /** Number of bytes from 0 on that were written, also by an earlier visit. It is lower after an error. */
  have = 0
  /** When the download began. */
  time = Date.now()
  #block = new Uint8Array(BLOCK)
  #held = 0 // bytes in the block
  #since = Date.now() // when the last block was saved

  /** Writes the next bytes, and does not use them after its promise is resolved. */
  async write (position, bytes) {
    if (position !== this.have) throw fail('not-saved', `byte ${position} came after byte ${this.have}`)
    if (this.#held + bytes.length > BLOCK || Date.now() - this.#since > BLOCK_TIME) await this.flush()
    this.#block.set(bytes, this.#held)
    this.#held += bytes.length
    this.have = position + bytes.length
  }

  /** @abstract */
  async save (block) { throw new TypeError('a subclass must save the blocks') }

  async flush () {
    const block = this.#block.subarray(0, this.#held)
    this.#held = 0
    this.#since = Date.now()
    collectGarbage()
    if (block.length > 0) await this.save(block)
  }

  /** Continues after the first `have` bytes, because the others could not be saved. */
  restart (have) {
    this.#held = 0
    this.have = have
  }
}

class FileSink extends Sink {
  placed = true // by the user
  #handle
  #file

  constructor (handle, file) {
    super()
    this.#handle = handle
    this.#file = file
  }

  async save (block) {
    await this.#try(async () => {
      this.#file ??= await this.#handle.createWritable()
      await this.#file.write(block)
    })
  }

  async finish () {
    await this.flush()
    await this.#try(() => this.#file.close())
  }

  // After an error, the browser deletes what was written.
  async #try (work) {
    try {
      await work()
    } catch (err) {
      this.#file = undefined
      this.restart(0)
      throw writeError(err)
    }
  }

  async discard () { await this.#file?.abort().catch(() => {}) }
}

class MemorySink extends Sink {
  #name
  #blocks = []

  constructor (name) {
    super()
    this.#name = name
  }

  async save (block) { this.#blocks.push(new Blob([block])) }

  async finish () {
    await this.flush()
    startDownload(new Blob(this.#blocks, { type: TYPE }), this.#name)
  }

  async discard () { this.#blocks = [] }
}

const result = request => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result)
  request.onerror = () => reject(request.error)
})
const committed = transaction => new Promise((resolve, reject) => {
  transaction.oncomplete = resolve
  transaction.onabort = () => reject(transaction.error ?? new Error('the browser has stopped saving'))
})

async function openDatabase () {
  const request = indexedDB.open('p2pshare', 1)
  request.onupgradeneeded = () => {
    request.result.createObjectStore('files') // key → {size, have, time, used, owner}
    request.result.createObjectStore('blocks') // [key, position] → Blob
  }
  return result(request)
}

// Complete downloads of this page, which the user may save again until the space is needed.
const complete = new Set()

const blocksOf = key => IDBKeyRange.bound([key], [key, []])

class DatabaseSink extends Sink {
  #db
  #key
  #name
  #owner = crypto.getRandomValues(new Uint32Array(2)).join()
  #file // the record in the database
  #saving = Promise.resolve()
  #urls = [] // of the Blobs that the browser's downloads have got
  #before // a Blob of what an earlier visit has saved, while it is read

  static async open ({ name, size, key }) {
    const sink = new DatabaseSink()
    sink.#key = key
    sink.#name = name
    sink.#db = await openDatabase()
    await sink.#begin(size)
    return sink
  }

  async #begin (size) {
    await this.#tidy()
    const transaction = this.#db.transaction(['files', 'blocks'], 'readwrite')
    const files = transaction.objectStore('files')
    const saved = await result(files.get(this.#key))
    const now = Date.now()
    this.#file = saved?.size === size ? { ...saved } : { size, have: 0, time: now }
    if (this.#file.have === 0) transaction.objectStore('blocks').delete(blocksOf(this.#key))
    // Some browsers can't store Blobs in private windows. This shows before the download.
    Object.assign(this.#file, { used: now, owner: this.#owner, test: new Blob(['x']) })
    files.put(this.#file, this.#key)
    await committed(transaction)
    this.have = this.#file.have
    this.time = this.#file.time

    const missing = size - this.have
    const getFree = async () => {
      const { quota, usage } = await navigator.storage?.estimate?.().catch(() => undefined) ?? {}
      return quota - usage
    }
    let free = await getFree()
    for (const sink of complete) {
      if (!(free < missing)) break
      await sink.discard()
      free = await getFree()
    }
    if (free < missing) {
      await this.#tidy(0)
      free = await getFree()
    }
    const vague = globalThis.showSaveFilePicker && free >= VAGUE
    if (free < missing && !vague) throw fail('no-space', `${missing} bytes are needed, and ${free} are free`)
  }

  // Deletes old downloads: see KEEP and KEEP_COMPLETE.
  async #tidy (keepComplete = KEEP_COMPLETE) {
    const transaction = this.#db.transaction(['files', 'blocks'], 'readwrite')
    const files = transaction.objectStore('files')
    const [keys, values] = await Promise.all([result(files.getAllKeys()), result(files.getAll())])
    keys.forEach((key, i) => {
      const { used, have, size } = values[i]
      const own = [...complete].some(sink => sink.#key === key)
      if (key === this.#key || own || used > Date.now() - (have < size ? KEEP : keepComplete)) return
      files.delete(key)
      transaction.objectStore('blocks').delete(blocksOf(key))
    })
    await committed(transaction)
  }

  // Returns before the block is stored, so that the next one can arrive meanwhile.
  async save (block) {
    await this.#saved()
    this.#before = undefined
    this.#saving = this.#put(new Blob([block]))
    this.#saving.catch(() => {}) // reported by the next call
  }

  async #saved () {
    try {
      await this.#saving
    } catch (err) {
      this.#saving = Promise.resolve()
      this.restart(this.#file.have)
      throw err
    }
  }

  async #put (block) {
    try {
      const transaction = this.#db.transaction(['files', 'blocks'], 'readwrite')
      const files = transaction.objectStore('files')
      const done = committed(transaction)
      done.catch(() => {})
      if ((await result(files.get(this.#key)))?.owner !== this.#owner) {
        throw fail('other-tab', 'another tab continues this download')
      }
      transaction.objectStore('blocks').put(block, [this.#key, this.#file.have])
      const file = { ...this.#file, have: this.#file.have + block.size, used: Date.now() }
      files.put(file, this.#key)
      await done
      this.#file = file
    } catch (err) {
      throw writeError(err)
    }
  }

  async #blocks () {
    const blocks = this.#db.transaction('blocks').objectStore('blocks')
    return result(blocks.getAll(blocksOf(this.#key)))
  }

  /** Returns saved bytes. */
  async read (from, to) {
    this.#before ??= new Blob(await this.#blocks())
    return new Uint8Array(await this.#before.slice(from, to).arrayBuffer())
  }

  /** Saves the file. Call it again if the user does not find it in the downloads. */
  async finish () {
    await this.flush()
    await this.#saved()
    const blob = new Blob(await this.#blocks(), { type: TYPE })
    if (blob.size !== this.#file.size) throw fail('not-saved', `${blob.size} of ${this.#file.size} bytes were saved`)
    this.#urls.push(startDownload(blob, this.#name))
    complete.add(this)
  }

  async discard () {
    complete.delete(this)
    this.#urls.forEach(URL.revokeObjectURL)
    const transaction = this.#db.transaction(['files', 'blocks'], 'readwrite')
    transaction.objectStore('files').delete(this.#key)
    transaction.objectStore('blocks').delete(blocksOf(this.#key))
    transaction.commit() // browsers abort the others when the page is closed
    await committed(transaction)
  }
}

globalThis.addEventListener?.('pagehide', () => complete.forEach(sink => sink.discard()))
