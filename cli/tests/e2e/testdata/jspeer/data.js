// Both sides of /p2pshare/data/1, which transfers file data.
import { GROUP, groupCount, groupValue, merge } from './tree.js'

export const dataProtocol = '/p2pshare/data/1'
const INFO = 1, OUTBOARD = 2, SPAN = 3, CANCEL = 4, PASSED_ON = 0x10
const SIZE = 0x81, DATA = 0x82, LAST = 0x83, ERROR = 0x84
const NOT_HELD = 1, CHANGED = 2, BUSY = 4, MALFORMED = 5
const lengths = { [INFO]: 32, [OUTBOARD]: 45, [SPAN]: 44, [CANCEL]: 0 }
const valuesMax = 8192 // per frame
const sizeMax = 64 * 2 ** 30 // maximum size of a download; larger files have outboards with two levels

const idOf = hash => 'b3:' + hash.toString('hex')
const hashOf = id => Buffer.from(id.slice(3), 'hex')

function uint (n, length) {
  const bytes = Buffer.alloc(8)
  bytes.writeBigUInt64BE(BigInt(n))
  return bytes.subarray(8 - length)
}

function frame (type, tag, ...payload) {
  const length = payload.reduce((sum, part) => sum + part.length, 0)
  return Buffer.concat([Buffer.of(type), uint(tag, 4), uint(length, 4), ...payload])
}

async function readFrame (reader, max) {
  const header = await reader.bytes(9)
  const length = header?.readUInt32BE(5)
  if (length > max) throw new Error(`a frame of ${length} bytes`)
  const payload = header && await reader.bytes(length)
  return payload && { type: header[0], tag: header.readUInt32BE(1), payload }
}

/** Returns the next request of a stream, or undefined at its end. */
export async function readRequest (reader) {
  const request = await readFrame(reader, 45)
  if (!request) return undefined
  let { type, tag, payload } = request
  if (type > PASSED_ON && type < PASSED_ON + CANCEL) type -= PASSED_ON // a request that may be forwarded, which makes no difference here
  if (payload.length !== lengths[type]) throw new Error('a request that is none')
  if (type === CANCEL) return { type, tag }
  const id = idOf(payload.subarray(0, 32))
  if (type === INFO) return { type, tag, id }
  const level = type === OUTBOARD ? payload[32] : 0
  const first = Number(payload.readBigUInt64BE(payload.length - 12))
  const count = payload.readUInt32BE(payload.length - 4)
  if (level > 1 || count < 1 || count > (type === SPAN ? 64 : 65536) || first + count > 2 ** 32) {
    throw new Error('a request for what no content has')
  }
  return { type, tag, id, level, first, count }
}

export async function readAnswer (reader) {
  const answer = await readFrame(reader, 8 + GROUP)
  if (!answer) throw new Error('the stream ended before the answer')
  const { type, tag, payload } = answer
  if (type === ERROR && payload.length >= 1 && payload.length <= 201) {
    return { type, tag, code: payload[0], text: payload.toString('utf8', 1) }
  }
  const number = payload.length >= 8 ? Number(payload.readBigUInt64BE()) : NaN
  if (type === SIZE && payload.length === 8 && number <= 2 ** 50) return { type, tag, size: number }
  if ((type === DATA || type === LAST) && number >= 0) return { type, tag, index: number, bytes: payload.subarray(8) }
  throw new Error('an answer that is none')
}

/** Responds to requests for contents, a map from IDs to {size, outboard, read(from, to)}. */
export async function serveData (stream, reader, contents) {
  for (let request; (request = await readRequest(reader));) {
    if (request.type === CANCEL) continue // all earlier requests have been answered
    for await (const [type, ...payload] of answers(request, contents.get(request.id))) {
      if (!stream.send(frame(type, request.tag, ...payload))) await stream.onDrain()
    }
  }
}

async function * answers ({ type, level, first, count }, content) {
  const fail = (code, text) => [ERROR, Buffer.of(code), Buffer.from(text)]
  if (!content) return yield fail(NOT_HELD, 'not held here')
  const { size, outboard, read } = content
  if (type === INFO) return yield [SIZE, uint(size, 8)]
  const end = first + count
  if (level > 0 || end > outboard.length) return yield fail(MALFORMED, 'the range is not inside the content')
  const step = type === OUTBOARD ? valuesMax : 1
  for (let i = first; i < end; i += step) {
    let part = outboard.slice(i, Math.min(end, i + step))
    if (type === SPAN) {
      const group = await read(i * GROUP, Math.min(size, (i + 1) * GROUP))
      if (!groupValue(group, i, outboard.length).equals(part[0])) return yield fail(CHANGED, 'the file was changed')
      part = [group]
    }
    yield [i + step < end ? DATA : LAST, uint(i, 8), ...part]
  }
}

/**
 * Downloads content of at most max bytes, and passes each verified chunk group to
 * write(position, bytes). If the peer is busy, the error has the property busy: the seconds to wait
 * before the next attempt.
 */
export async function getContent (stream, reader, id, write, max = sizeMax) {
  const hash = hashOf(id)
  let tag = 0

  async function * ask (type, ...payload) {
    stream.send(frame(type, ++tag, hash, ...payload))
    for (let answer; answer?.type !== LAST;) {
      answer = await readAnswer(reader)
      if (answer.tag !== tag) throw new Error('an answer to another request')
      if (answer.type === ERROR) {
        const seconds = answer.code === BUSY ? Number(/ in (\d+) s/.exec(answer.text)?.[1] ?? 4) : undefined
        throw Object.assign(new Error(answer.text), { busy: seconds })
      }
      yield answer
    }
  }

  // Requests [from, to) in steps of at most `most`. take returns the number of received
  // items.
  async function range (type, from, to, most, take) {
    const level = type === OUTBOARD ? [Buffer.of(0)] : []
    while (from < to) {
      for await (const { index, bytes } of ask(type, ...level, uint(from, 8), uint(Math.min(most, to - from), 4))) {
        if (index !== from) throw new Error('an answer with a gap')
        from += await take(bytes, index)
      }
    }
  }

  const { size } = (await ask(INFO).next()).value
  if (!(size <= max)) throw new Error(`a content of ${size} bytes`)
  const count = groupCount(size)
  const values = []
  await range(OUTBOARD, 0, count, 65536, bytes => {
    if (bytes.length === 0 || bytes.length % 32 > 0) throw new Error('half a chaining value')
    for (let at = 0; at < bytes.length; at += 32) values.push(bytes.subarray(at, at + 32))
    return bytes.length / 32
  })
  if (values.length !== count || !merge(values).equals(hash)) throw new Error('chaining values of another content')

  const take = async (bytes, index) => {
    if (!groupValue(bytes, index, count).equals(values[index])) throw new Error(`chunk group ${index} is of another content`)
    await write(index * GROUP, bytes)
    return 1
  }
  await range(SPAN, count - 1, count, 1, async (bytes, index) => {
    if (index * GROUP + bytes.length !== size) throw new Error(`it has not ${size} bytes`)
    return take(bytes, index)
  })
  await range(SPAN, 0, count - 1, 64, take)
}
