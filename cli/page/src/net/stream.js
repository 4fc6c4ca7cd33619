// A stream of bytes in both directions, whatever carries it.
import { broken, failure, join, none } from './bytes.js'

const done = Promise.resolve()

/** Returns a promise that nobody has to await, although it may reject. */
function quiet (promise) {
  promise.catch(() => {})
  return promise
}

const cut = () => failure('cut', 'the stream ended too early')

/**
 * Stream is what all transports have in common. A transport extends it:
 *
 * - write(bytes) sends some of the bytes now, and returns their number. It returns 0 if there is no room, and calls
 *   flush when there is.
 * - writeEnd() tells the peer that nothing more follows. It is called once, after the last bytes.
 * - reset() ends the stream in both directions at once.
 * - consumed(n) is told how many bytes were read.
 * - push, end, stopReading and fail are for what arrives.
 */
export class Stream {
  // Bytes that have arrived, and the reader that waits for more. There is one reader at a time.
  #pieces = []
  #first = 0 // index of the first piece that is not read yet
  #target // of the take in progress
  #filled = 0
  #wake
  #ended = false
  #readError

  // Bytes that wait until the transport has room.
  #backlog = []
  #room
  #writeError
  /** @type {boolean | 'soon'} */
  #writeEnded = false

  /** Number of bytes that have arrived, but are not read yet. */
  held = 0

  /** Takes bytes that have arrived. The transport must not change them later. */
  push (bytes) {
    if (this.#ended || this.#readError) return this.consumed(bytes.length)
    if (this.#target) {
      const part = bytes.subarray(0, this.#target.length - this.#filled)
      this.#target.set(part, this.#filled)
      this.#filled += part.length
      this.consumed(part.length)
      if (this.#filled < this.#target.length) return
      const target = this.#target
      this.#target = undefined
      this.#hold(bytes.subarray(part.length))
      return this.#wake(target)
    }
    this.#hold(bytes)
    this.#wake?.()
  }

  #hold (bytes) {
    if (bytes.length === 0) return
    this.#pieces.push(bytes)
    this.held += bytes.length
  }

  /** The other side will send no more. */
  end () {
    this.#ended = true
    this.#wake?.()
  }

  /** Nothing more can be read. Bytes that were not read are dropped. */
  stopReading (error) {
    if (this.#readError) return
    this.#readError = error
    this.consumed(this.held)
    this.#pieces = []
    this.#first = this.held = 0
    this.#wake?.()
  }

  /** Nothing more can be written. */
  stopWriting (error) {
    if (this.#writeError) return
    this.#writeError = error
    this.#backlog = []
    this.#room?.reject(error)
  }

  /** The stream can't be used any more. If the other side has ended its half, that can still be read. */
  fail (error) {
    if (!this.#ended) this.stopReading(error)
    this.stopWriting(error)
  }

  consumed (n) {}

  /**
   * @abstract
   * @returns {number}
   */
  write (bytes) { throw new TypeError('no transport') }

  /** @abstract */
  writeEnd () { throw new TypeError('no transport') }

  /** @abstract */
  reset () { throw new TypeError('no transport') }

  #next () {
    const piece = this.#pieces[this.#first]
    this.#pieces[this.#first++] = undefined
    if (this.#first === this.#pieces.length) this.#pieces.length = this.#first = 0
    this.held -= piece.length
    this.consumed(piece.length)
    return piece
  }

  #putBack (piece) {
    if (piece.length === 0) return
    if (this.#first > 0) this.#pieces[--this.#first] = piece
    else this.#pieces.unshift(piece)
    this.held += piece.length
    this.consumed(-piece.length)
  }

  async #wait () {
    if (this.#wake) throw new Error('a stream has one reader at a time')
    const result = await new Promise(resolve => { this.#wake = resolve })
    this.#wake = undefined
    return result
  }

  /** Returns the next bytes, or undefined at the end. */
  async read () {
    for (;;) {
      if (this.#readError) throw this.#readError
      if (this.held > 0) return this.#next()
      if (this.#ended) return undefined
      await this.#wait()
    }
  }

  /** Returns exactly n bytes. Throws an error with the code cut if the stream ends before. */
  async take (n) {
    if (this.#readError) throw this.#readError
    if (n === 0) return none
    const first = this.held > 0 ? this.#next() : none
    if (first.length >= n) {
      this.#putBack(first.subarray(n))
      return first.subarray(0, n)
    }
    const target = new Uint8Array(n)
    target.set(first)
    let filled = first.length
    while (this.held > 0 && filled < n) {
      const piece = this.#next()
      const part = piece.subarray(0, n - filled)
      target.set(part, filled)
      filled += part.length
      this.#putBack(piece.subarray(part.length))
    }
    if (filled === n) return target
    if (this.#ended) throw cut()
    this.#target = target // push writes the rest into it, so that a message costs no promise
    this.#filled = filled
    const full = await this.#wait()
    this.#target = undefined
    if (!full) throw this.#readError ?? cut()
    return full
  }

  /** Returns the next line as text, without its end, or undefined at the end of the stream. */
  async line (max) {
    const parts = []
    for (let length = 0; ;) {
      const piece = await this.read()
      if (!piece && length === 0) return undefined
      if (!piece) throw cut()
      const end = piece.indexOf(10)
      const part = end < 0 ? piece : piece.subarray(0, end)
      length += part.length
      if (length > max) throw broken('a line is too long')
      parts.push(part)
      if (end < 0) continue
      this.#putBack(piece.subarray(end + 1))
      return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(join(...parts))
    }
  }

  /** Sends bytes, which must not change until the promise resolves. Then there is room for more. */
  send (bytes) {
    const error = this.#writeError ?? (this.#writeEnded && failure('closed', 'the stream is closed'))
    if (error) return quiet(Promise.reject(error))
    if (bytes.length > 0) {
      this.#backlog.push(bytes)
      this.flush()
    }
    if (this.#writeError) return quiet(Promise.reject(this.#writeError))
    if (this.#backlog.length === 0) return done
    if (!this.#room) {
      this.#room = {}
      this.#room.promise = quiet(new Promise((resolve, reject) => Object.assign(this.#room, { resolve, reject })))
    }
    return this.#room.promise
  }

  /** Whether bytes wait for room. */
  get full () { return this.#backlog.length > 0 }

  /** Writes what waits for room. */
  flush () {
    while (this.#backlog.length > 0) {
      const [bytes] = this.#backlog
      const written = this.write(bytes)
      if (this.#writeError || written === 0) return
      if (written < bytes.length) this.#backlog[0] = bytes.subarray(written)
      else this.#backlog.shift()
    }
    const room = this.#room
    this.#room = undefined
    room?.resolve()
    if (this.#writeEnded === 'soon') this.#endWriting()
  }

  #endWriting () {
    this.#writeEnded = true
    this.writeEnd()
  }

  /** Tells the peer that nothing more follows, after everything that was sent. */
  closeWrite () {
    if (this.#writeEnded || this.#writeError) return
    if (this.full) this.#writeEnded = 'soon'
    else this.#endWriting()
  }
}
