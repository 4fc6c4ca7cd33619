// The receiver's side of /p2pshare/offer/1: what is in an offer, and how it ends.
import { utf8ToBytes } from '@noble/hashes/utils.js'
import { fail, pause, within } from './errors.js'
import { isID, isName, isSize, isText } from './names.js'

export const offerProtocol = '/p2pshare/offer/1'

const LINE_MAX = 96 * 1024
const ITEMS_MAX = 10_000
const ANSWER_MAX = 30_000 // milliseconds
const ITEMS_WAIT = 600_000 // the sender may have to read changed files again
const AGAIN = 500 // until a broken stream is replaced; the sender waits for 1,500
const LAST_ANSWER_MAX = 1000 // after this peer has stopped

const LIFE_MAX = 366 * 24 * 3600 // seconds
const FIRST_ITEMS = 20 // in the description of an offer

/** The most bytes that an offer's text and its sender's name may have. */
export const textMax = 16 * 1024
export const aliasMax = 64

const isItem = item => isName(item?.name) && ['file', 'dir'].includes(item.kind) && isSize(item.size) &&
  (item.id == null || isID(item.id)) && (item.attrs == null || isID(item.attrs))

/** Checks the description of an offer. An offer with `receive` asks this peer for files instead. */
export function isOffer (offer) {
  const { id, alias, text, life_s: life, count, size, items, receive, sealed } = offer ?? {}
  return typeof id === 'string' && /^[0-9a-z]{1,64}$/.test(id) && isText(alias ?? '', aliasMax) && isText(text ?? '', textMax) &&
    life > 0 && life <= LIFE_MAX && isSize(count) && count <= ITEMS_MAX && isSize(size ?? 0) &&
    (count > 0 || receive === true || !!(text || sealed) && !size) &&
    (items ?? []).every(isItem) && (items ?? []).length === Math.min(count, FIRST_ITEMS)
}

export const sendLine = (stream, value) => stream.send(utf8ToBytes(JSON.stringify(value) + '\n'))

/** Reads a line of JSON. Returns undefined at the end of the stream. */
export async function readLine (stream, wait = ANSWER_MAX) {
  const text = await (wait ? within(wait, stream.line(LINE_MAX)) : stream.line(LINE_MAX))
  if (text === undefined) return undefined
  try {
    const line = JSON.parse(text)
    if (line && typeof line === 'object') return line
  } catch {}
  throw fail('bad-answer', 'the other peer does not follow the protocol')
}

/** Opens a stream, sends a request, and passes the stream to read. */
export async function ask (remote, request, signal, read) {
  const stream = await remote.open(offerProtocol, { signal }) // is reset when signal is aborted
  try {
    await sendLine(stream, request)
    const result = await read(stream)
    stream.close()
    return result
  } catch (err) {
    stream.reset()
    signal?.throwIfAborted()
    throw err
  }
}

/**
 * Returns the items of an offer: {name, kind, size, id, attrs}. An item that no longer exists has no ID.
 * While the sender still reads the files, calls onRead with the number of bytes so far.
 */
export function takeOffer (remote, offer, alias, /** @type {CallOptions} */ { signal, onRead, browsing } = {}) {
  return ask(remote, { op: 'take', id: offer.id, alias, progress: true, browsing }, signal, async stream => {
    const items = []
    for (;;) {
      const line = await readLine(stream, ITEMS_WAIT)
      if (line?.error) throw fail('ended', `the sender refuses the offer: ${line.error}`)
      if (line?.end) return items
      if (isSize(line?.hashed)) {
        onRead?.(line.hashed)
        continue
      }
      if (!isItem(line?.item) || items.length === ITEMS_MAX) throw fail('bad-answer', 'the sender has sent an invalid list')
      items.push(line.item)
    }
  })
}

/** Sends the state of an offer to the other peer: waiting, delivered, declined or ended. */
export function tellOffer (remote, id, state, /** @type {CallOptions} */ { signal, alias, browsing, picked, tally } = {}) {
  return ask(remote, { op: 'tell', id, state, alias, browsing, picked, tally }, signal, async stream => { await readLine(stream) })
}

/** Reports that everything has arrived, again if the connection breaks. Never rejects. */
export async function tellDelivered (remote, id, { wait = ANSWER_MAX } = {}) {
  for (let tries = 0; tries < 4; tries++) {
    const stop = new AbortController()
    const timer = setTimeout(() => stop.abort(fail('no-answer', 'the sender does not answer')), wait)
    try {
      return await tellOffer(remote, id, 'delivered', { signal: stop.signal })
    } catch (err) {
      console.info(err)
      if (['unsupported', 'closed'].includes(err.code)) return
    } finally {
      clearTimeout(timer)
    }
  }
}

/**
 * Watches during a download whether the sender ends the offer. Calls onState with each state, and
 * returns the last one: ended, expired, locked or delivered. If signal is aborted first, the sender
 * learns that this peer has stopped. Returns undefined if the sender does not support this.
 */
export async function followOffer (remote, offer, /** @type {CallOptions} */ { signal, onState, alias } = {}) {
  while (!signal?.aborted) {
    try {
      const state = await followOnce(remote, { op: 'follow', id: offer.id, alias }, signal, onState)
      if (state !== 'cut') return state
    } catch (err) {
      if (['unsupported', 'closed', 'bad-answer'].includes(err.code)) return undefined
    }
    await pause(AGAIN, signal, remote, 'back').catch(() => {})
  }
}

async function followOnce (remote, request, signal, onState) {
  const stream = await openOnly(remote, signal)
  let late
  const stop = () => {
    late = setTimeout(() => stream.reset(), LAST_ANSWER_MAX)
    sendLine(stream, { state: 'waiting' }).then(() => stream.closeWrite()).catch(() => {})
  }
  signal?.addEventListener('abort', stop)
  try {
    await sendLine(stream, request)
    for (let line; (line = await readLine(stream, 0));) {
      if (!line.state) return undefined
      if (signal?.aborted) return line.state
      onState?.(line.state)
      if (!['waiting', 'accepted'].includes(line.state)) return line.state
    }
    return 'cut'
  } finally {
    clearTimeout(late)
    signal?.removeEventListener('abort', stop)
    stream.close()
  }
}

// Opens a stream on which this peer can still send something after signal is aborted.
async function openOnly (remote, signal) {
  const opening = new AbortController()
  const abort = () => opening.abort(signal.reason)
  signal?.addEventListener('abort', abort)
  try {
    return await remote.open(offerProtocol, { signal: opening.signal })
  } finally {
    signal?.removeEventListener('abort', abort)
  }
}
