const silenceMax = 20_000

/** Calls fn with a stream, a reader for it, and args. Then it closes the stream, or resets it if fn fails. */
export async function talk (stream, fn, ...args) {
  try {
    const result = await fn(stream, new Reader(stream), ...args)
    await stream.close()
    return result
  } catch (err) {
    stream.abort(err)
    throw err
  }
}

/** Reads a stream in pieces of any length. It fails if the other side sends nothing for too long. */
export class Reader {
  #chunks
  #held = Buffer.alloc(0)

  constructor (stream) {
    stream.inactivityTimeout = silenceMax
    this.#chunks = stream[Symbol.asyncIterator]()
  }

  /** Returns the next n bytes, or undefined if the stream ends before. */
  async bytes (n) {
    while (this.#held.length < n) if (!await this.#more()) return undefined
    return this.#take(n)
  }

  /** Returns the next line without its line feed, of at most max bytes, or undefined if the stream ends before. */
  async line (max) {
    let end
    while ((end = this.#held.indexOf('\n')) < 0) {
      if (this.#held.length > max) throw new Error('a line that is too long')
      if (!await this.#more()) return undefined
    }
    return this.#take(end + 1).subarray(0, -1)
  }

  #take (n) {
    const taken = this.#held.subarray(0, n)
    this.#held = this.#held.subarray(n)
    return taken
  }

  async #more () {
    const { value, done } = await this.#chunks.next()
    if (!done) this.#held = Buffer.concat([this.#held, value.subarray()])
    return !done
  }
}
