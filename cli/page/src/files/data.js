// Both sides of /p2pshare/data/1, which transfers the bytes of files. No chunk group is passed on
// before it is verified.
import { concatBytes, hexToBytes, bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js'
import { fail, pause } from './errors.js'
import { GROUP, SEGMENT, equal, groupCount, groupValue, merge } from './tree.js'

export const dataProtocol = '/p2pshare/data/1'

const INFO = 1, OUTBOARD = 2, SPAN = 3, CANCEL = 4, PASSED_ON = 0x10
const SIZE = 0x81, DATA = 0x82, LAST = 0x83, ERROR = 0x84
const REQUEST_LENGTHS = { [INFO]: 32, [OUTBOARD]: 45, [SPAN]: 44, [CANCEL]: 0 }
const MISSING = 1, CHANGED = 2, REFUSED = 3, BUSY = 4, OUTSIDE = 5
const CODES = { [MISSING]: 'missing', [CHANGED]: 'changed', [REFUSED]: 'refused', [OUTSIDE]: 'wrong-data' }

const SIZE_MAX = 2 ** 46 // has as many segments as one request may ask for
const VALUES_MAX = 8192 // chaining values in a frame
const SPAN_GROUPS = 16 // chunk groups in a request
const REQUESTS_MAX = 128 // unanswered requests on a stream
const AHEAD = 16 * 2 ** 20 // requested bytes that have not arrived
const SILENCE = 20_000 // milliseconds after which a stream without data is given up
const TRIES = 10 // streams in a row that bring nothing

/**
 * Downloads a content to sink, from the byte `have` on, and returns its size. If `size` is missing,
 * the peer has to prove it first. The download continues after a lost connection, and moves to a
 * better one.
 */
export async function download (remote, content, sink, /** @type {CallOptions} */ { signal, onProgress, have = sink.have ?? 0 } = {}) {
  const size = content.size ?? await sizeOf(remote, content.id, { signal })
  onProgress?.(have)
  if (have === size && size > 0) return size
  await downloadAll(remote, [{ ...content, size, have }], async (content, at, bytes) => {
    await sink.write(at, bytes)
    onProgress?.(at + bytes.length)
  }, { signal })
  return size
}

/** Downloads a content of at most max bytes to memory. It is given by its ID, or as for downloadAll. */
export async function downloadBytes (remote, content, max, /** @type {CallOptions} */ { signal } = {}) {
  if (!content.from) content = { id: content, size: await sizeOf(remote, content, { signal }) }
  const { size } = content
  if (size > max) throw fail('too-large', `a list has ${size} bytes, at most ${max} are allowed`)
  const all = new Uint8Array(size)
  await download(remote, content, { write: (at, bytes) => all.set(bytes, at) }, { signal })
  return all
}

/** Returns the size of a content, proved by its last chunk group. */
export async function sizeOf (remote, id, /** @type {CallOptions} */ { signal } = {}) {
  let size
  await converse(remote, function * () {
    yield { type: INFO, hash: hashOf(id), ahead: 0, take: answer => { size = answer.number } }
  }, signal)
  await downloadAll(remote, [{ id, size, have: (groupCount(size) - 1) * GROUP }], () => {}, { signal })
  return size
}

/**
 * Downloads contents {id, size, have, end} one after the other: from the byte `have` on, to the end or
 * to the chunk group `end`. write(content, position, bytes) gets the parts in order, at most a chunk
 * group at a time, and may use the bytes until its promise is resolved. The next contents are
 * requested before the first has arrived, so that many small ones do not take a round trip each. A
 * content that is a part of an encrypted file has {from: {file, at}}; see left.js.
 */
export async function downloadAll (remote, contents, write, options) {
  while (contents.length > 0) {
    const file = contents[0].from?.file
    const end = contents.findIndex(c => c.from?.file !== file)
    const part = end < 0 ? contents : contents.slice(0, end)
    await (file ? file.download(remote, part, write, options) : downloadPlain(remote, part, write, options))
    contents = contents.slice(part.length)
  }
}

async function downloadPlain (remote, contents, write, /** @type {CallOptions} */ { signal } = {}) {
  const firstGroup = index => Math.floor((contents[index]?.have ?? 0) / GROUP)
  let index = 0
  let group = firstGroup(0)
  await converse(remote, function * () {
    for (let i = index; i < contents.length; i++) {
      const content = contents[i]
      yield * requests(content, i === index ? group : firstGroup(i), async (done, bytes) => {
        const skip = Math.max(0, (content.have ?? 0) - done * GROUP)
        await write(content, done * GROUP + skip, bytes.subarray(skip))
        group = done + 1
        if (group === endOf(content)) group = firstGroup(++index)
      })
    }
  }, signal)
}

const endOf = ({ size, end }) => end ?? groupCount(size)

/** Yields the requests for a content, from the chunk group `from` on. */
function * requests (content, from, write) {
  const { id, size } = content
  if (!(size >= 0 && size <= SIZE_MAX)) throw fail('too-large', `${id} has ${size} bytes`)
  const hash = hashOf(id)
  const count = groupCount(size)
  const segments = Math.ceil(count / SEGMENT)
  const stop = endOf(content)

  // Requests chaining values, which must merge to their parent.
  const outboard = (level, first, count, parent, whole) => {
    const values = new Uint8Array(32 * count)
    const take = ({ type, number, bytes }) => {
      values.set(bytes, 32 * (number - first))
      if (type === LAST && !equal(merge(values, whole), parent)) throw fail('wrong-data', `the hashes are not those of ${id}`)
    }
    return { type: OUTBOARD, hash, level, first, count, ahead: values.length, values, take }
  }

  let parents = hash
  if (segments > 1) {
    const request = outboard(1, 0, segments, hash, true)
    yield request
    parents = request.values // filled when the answer arrives
  }
  for (let segment = Math.floor(from / SEGMENT); segment * SEGMENT < stop; segment++) {
    const first = segment * SEGMENT
    const end = Math.min(first + SEGMENT, count)
    let values = parents.subarray(32 * segment, 32 * segment + 32)
    if (end - first > 1) {
      const request = outboard(0, first, end - first, values, segments === 1)
      yield request
      values = request.values
    }
    for (let i = Math.max(first, from); i < Math.min(end, stop); i += SPAN_GROUPS) {
      const n = Math.min(SPAN_GROUPS, end - i, stop - i)
      const take = ({ number, bytes }) => {
        const at = 32 * (number - first)
        if (bytes.length !== Math.min(GROUP, size - number * GROUP) ||
          !equal(groupValue(bytes, number, count), values.subarray(at, at + 32))) {
          throw fail('wrong-data', `chunk group ${number} is not that of ${id}`)
        }
        return write(number, bytes)
      }
      yield { type: SPAN, hash, first: i, count: n, ahead: n * GROUP, take }
    }
  }
}

/**
 * Sends the requests that plan() yields, and passes the answers to them. If the stream breaks, or a
 * better route is found, it opens another stream and calls plan again, which yields what is missing.
 * remote.open waits while the connection is lost, and resets its stream when signal is aborted.
 */
async function converse (remote, plan, signal) {
  for (let tries = 1; ; tries++) {
    signal?.throwIfAborted()
    let stream, moved
    const move = () => {
      if (stream?.route !== 'relay' || remote.route !== 'direct') return
      moved = true
      stream.reset()
    }
    try {
      stream = await remote.open(dataProtocol, { signal }).catch(again)
      remote.addEventListener('route', move)
      await exchange(stream, plan(), () => { tries = 0 })
      stream.close()
      return
    } catch (err) {
      stream?.reset()
      signal?.throwIfAborted()
      if (moved) continue
      if (err.code === 'busy') tries = 0 // it will have time for this peer
      if (err.again === undefined || tries >= TRIES) throw err
      await pause(err.again, signal, remote, 'back', 'route')
    } finally {
      remote.removeEventListener('route', move)
    }
  }
}

// Rethrows an error of the connection, after which another stream may work. Its property `again` is
// the time to wait in milliseconds.
function again (err) {
  if (['unsupported', 'wrong-peer', 'closed'].includes(err.code) || err.name === 'AbortError') throw err
  throw fail(err.code ?? 'lost', err.message, { again: 1000 })
}

async function exchange (stream, plan, onAnswer) {
  const frames = new Frames(stream)
  const asked = []
  let tag = 0
  let ahead = 0
  let next = plan.next().value

  // The answers to different requests may arrive in any order.
  async function answerTo (request) {
    while (request.answers.length === 0) {
      const frame = await frames.next(8 + GROUP)
      if (!frame) again(fail('cut', 'the stream ended before the answer'))
      const answer = readAnswer(frame)
      const owner = asked.find(r => r.tag === answer.tag)
      if (!owner || !continues(owner, answer)) throw badFrame()
      if (owner !== request) answer.bytes = answer.bytes?.slice() // has to wait
      owner.answers.push(answer)
    }
    return request.answers.shift()
  }

  const stopWatching = frames.watch()
  try {
    while (next || asked.length > 0) {
      const sent = []
      while (next && asked.length < REQUESTS_MAX && ahead < AHEAD) {
        const request = { ...next, tag: ++tag, position: next.first, answers: [] }
        ahead += request.ahead
        asked.push(request)
        sent.push(writeRequest(request))
        next = plan.next().value
      }
      if (sent.length > 0) await stream.send(concatBytes(...sent)).catch(again)
      const request = asked[0]
      const answer = await answerTo(request)
      if (answer.type === ERROR) throw refusal(answer)
      await request.take(answer)
      onAnswer()
      if (answer.type !== DATA) {
        ahead -= request.ahead
        asked.shift()
      }
    }
  } finally {
    stopWatching()
  }
}

// Reports whether an answer is the next one to a request.
function continues (request, /** @type {ReturnType<typeof readAnswer>} */ { type, number, bytes }) {
  if (request.ended) return false
  request.ended = type !== DATA
  if (type === ERROR) return true
  if (request.type === INFO) return type === SIZE
  const count = request.type === SPAN ? 1 : bytes.length / 32
  if (type === SIZE || number !== request.position || !Number.isInteger(count) || count === 0) return false
  request.position += count
  const left = request.first + request.count - request.position
  return type === LAST ? left === 0 : left > 0
}

function refusal ({ code, text }) {
  if (code !== BUSY) return fail(CODES[code] ?? 'failed', text)
  const seconds = Number(/ in (\d+) s$/.exec(text)?.[1] ?? 4)
  return fail('busy', text, { again: 1000 * Math.min(seconds, 60) })
}

const badFrame = () => fail('bad-answer', 'the other peer does not follow the protocol')

/** Reads the frames of a stream. The payload of a frame is only valid until the next one is read. */
class Frames {
  #stream
  #payload = new Uint8Array(0) // reused, because new memory costs more time than hashing it
  #held = new Uint8Array(0)
  #silent = NaN // periods of the watch since the last piece; NaN while no piece is awaited
  #late = false // the watch has reset the stream

  constructor (stream) { this.#stream = stream }

  /** Resets the stream if nothing arrives for too long, until the returned function is called. */
  watch () {
    const timer = setInterval(() => {
      if (!(++this.#silent > 4)) return
      this.#late = true
      this.#stream.reset()
    }, SILENCE / 4)
    return () => clearInterval(timer)
  }

  /** Returns the next frame with a payload of at most max bytes, or undefined at the end of the stream. */
  async next (max) {
    const head = await this.#fill(new Uint8Array(9))
    if (!head) return undefined
    const view = new DataView(head.buffer)
    const length = view.getUint32(5)
    if (length > max) throw badFrame()
    if (this.#payload.length < length) this.#payload = new Uint8Array(max)
    const payload = await this.#fill(this.#payload.subarray(0, length))
    if (!payload) again(fail('cut', 'the stream ended inside a frame'))
    return { type: head[0], tag: view.getUint32(1), payload }
  }

  async #fill (out) {
    for (let at = 0; at < out.length;) {
      if (this.#held.length === 0) {
        this.#silent = 0
        this.#held = await this.#stream.read().catch(err => again(this.#late ? fail('no-answer', 'no data has arrived for too long') : err))
        this.#silent = NaN
        if (!this.#held) return undefined
      }
      const part = this.#held.subarray(0, out.length - at)
      out.set(part, at)
      at += part.length
      this.#held = this.#held.subarray(part.length)
    }
    return out
  }
}

const uint = (n, length) => {
  const bytes = new Uint8Array(8)
  new DataView(bytes.buffer).setBigUint64(0, BigInt(n))
  return bytes.subarray(8 - length)
}
const readUint = (bytes, at) => Number(new DataView(bytes.buffer, bytes.byteOffset + at).getBigUint64(0))
const hashOf = id => hexToBytes(id.slice(3))

const writeFrame = (type, tag, ...payload) => {
  const length = payload.reduce((sum, part) => sum + part.length, 0)
  return concatBytes(Uint8Array.of(type), uint(tag, 4), uint(length, 4), ...payload)
}

function writeRequest ({ type, tag, hash, level, first, count }) {
  const range = type === INFO ? [] : [uint(first, 8), uint(count, 4)]
  return writeFrame(type, tag, hash, ...type === OUTBOARD ? [Uint8Array.of(level)] : [], ...range)
}

/** Checks the form of an answer. */
export function readAnswer ({ type, tag, payload }) {
  if (type === ERROR && payload.length >= 1 && payload.length <= 201) {
    return { type, tag, code: payload[0], text: new TextDecoder().decode(payload.subarray(1)) }
  }
  const number = payload.length >= 8 ? readUint(payload, 0) : NaN
  if (type === SIZE && payload.length === 8 && number <= 2 ** 50 || (type === DATA || type === LAST) && number >= 0) {
    return { type, tag, number, bytes: payload.subarray(8) }
  }
  throw badFrame()
}

/** Checks the form of a request. */
export function readRequest ({ type, tag, payload }) {
  if (type > PASSED_ON && type < PASSED_ON + CANCEL) type -= PASSED_ON
  if (payload.length !== REQUEST_LENGTHS[type]) throw badFrame()
  if (type === CANCEL) return { type, tag }
  const id = 'b3:' + bytesToHex(payload.subarray(0, 32))
  if (type === INFO) return { type, tag, id }
  const level = type === OUTBOARD ? payload[32] : 0
  const first = readUint(payload, payload.length - 12)
  const count = new DataView(payload.buffer, payload.length - 4).getUint32(0)
  if (level > 1 || count < 1 || count > (type === SPAN ? 64 : 65536) || first + count > 2 ** 32) throw badFrame()
  return { type, tag, id, level, first, count }
}

/**
 * Answers requests until the other peer closes the stream. contents is a Map from IDs to { size,
 * outboard, read(from, to) }. An outboard has the chaining values of all chunk groups.
 */
export async function serveData (stream, contents) {
  const frames = new Frames(stream)
  for (let frame; (frame = await frames.next(45));) {
    const request = readRequest(frame)
    if (request.type === CANCEL) continue // earlier requests have been answered completely
    for await (const [type, ...payload] of answers(request, contents.get(request.id))) {
      await stream.send(writeFrame(type, request.tag, ...payload))
    }
  }
}

async function * answers (/** @type {ReturnType<typeof readRequest>} */ { type, level, first, count }, content) {
  const error = (code, text) => [ERROR, Uint8Array.of(code), utf8ToBytes(text)]
  if (!content) return yield error(MISSING, 'not available here')
  const { size, outboard } = content
  if (type === INFO) return yield [SIZE, uint(size, 8)]
  const end = first + count
  const groups = groupCount(size)
  const total = level === 0 ? groups : Math.ceil(groups / SEGMENT)
  if (end > total || level === 1 && total === 1) return yield error(OUTSIDE, 'the range is not inside the content')
  const step = type === SPAN ? 1 : VALUES_MAX
  for (let i = first; i < end; i += step) {
    let part
    if (type === SPAN) {
      part = await content.read(i * GROUP, Math.min(size, (i + 1) * GROUP)).catch(() => undefined)
      if (!part || !equal(groupValue(part, i, groups), outboard.subarray(32 * i, 32 * i + 32))) {
        return yield error(CHANGED, 'the file was changed since it was offered')
      }
    } else {
      const last = Math.min(end, i + step)
      part = level === 0 ? outboard.subarray(32 * i, 32 * last) : segmentValues(outboard, i, last)
    }
    yield [i + step < end ? DATA : LAST, uint(i, 8), part]
  }
}

function segmentValues (outboard, from, to) {
  const values = []
  for (let i = from; i < to; i++) values.push(merge(outboard.subarray(32 * SEGMENT * i, 32 * SEGMENT * (i + 1)), false))
  return concatBytes(...values)
}
